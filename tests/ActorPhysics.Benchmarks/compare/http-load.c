// The load of trouble.sh, on loopback. Unlike wrk, it can send at a fixed rate however slow the answers are, and it hangs up on late ones.
//   http-load OPERATION KEYS PATIENCE_SECONDS PORT,... PHASE...
// A phase is rate:PER_SECOND:SECONDS or clients:COUNT:SECONDS. After SIGTERM it sends nothing more.
// The variable PREFIX goes before each path.
// It prints a line for each request: the second at which it was due, the milliseconds from then to its end, and its status or 0.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { MAX_SOCKETS = 65536, MAX_NODES = 8, MAX_EVENTS = 256 };
enum state { CLOSED, CONNECTING, WAITING, IDLE };

static struct connection { enum state state; int node, length; double due; char reply[2048]; } connections[MAX_SOCKETS];
static struct node { int port, idle_count, idle[MAX_SOCKETS]; } nodes[MAX_NODES];
static int node_count, keys, poller, highest_socket, pending;
static const char *operation, *prefix;
static double began, patience;
static volatile sig_atomic_t is_stopped;

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9 - began;
}

static int is(const char *name) { return strcmp(operation, name) == 0; }

static void watch(int fd, int how, unsigned events) {
  if (epoll_ctl(poller, how, fd, &(struct epoll_event){.events = events, .data.fd = fd})) err(1, "epoll_ctl");
}

static void report(int fd, int status) {
  printf("%.4f %.2f %d\n", connections[fd].due, 1000 * (now() - connections[fd].due), status);
  pending--;
}

// A reset frees the port at once.
static void hang_up(int fd) {
  struct node *node = &nodes[connections[fd].node];
  if (connections[fd].state == IDLE) {
    int place = 0;
    while (node->idle[place] != fd) place++;
    node->idle[place] = node->idle[--node->idle_count];
  } else {
    report(fd, 0);
  }

  setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
  close(fd);
  connections[fd].state = CLOSED;
}

static void send_request(int fd) {
  char path[64] = "/deposits", body[96] = "", request[512];
  const char *method = "POST";
  int lines;
  int key = rand() % keys, other = (key + 1 + rand() % (keys - 1)) % keys;
  if (sscanf(operation, "changes-%d", &lines) == 1) {
    sprintf(path, "/orders/%d/%d", lines, key + 1);
  } else if (sscanf(operation, "totals-%d", &lines) == 1) {
    method = "GET";
    sprintf(path, "/orders/%d/%d", lines, key + 1);
  } else if (sscanf(operation, "sends-%d", &lines) == 1) {
    sprintf(path, "/orders/%d/%d/send", lines, key + 1);
  } else if (is("processes")) {
    sprintf(path, "/checkouts/%d-%d/run", getpid(), rand());
  } else if (is("transfers") || (is("mixed") && rand() % 4 == 0)) {
    strcpy(path, "/transfers");
    sprintf(body, "{\"from\":\"a%d\",\"to\":\"a%d\",\"cents\":1}", key + 1, other + 1);
  } else if (is("deposits") || is("mixed")) {
    sprintf(body, "{\"account\":\"a%d\",\"cents\":1}", key + 1);
  } else {
    errx(2, "unknown operation: %s", operation);
  }

  int length = sprintf(
    request,
    "%s %.64s%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
    method, prefix, path, strlen(body), body);
  connections[fd].state = WAITING;
  connections[fd].length = 0;
  if (send(fd, request, length, MSG_NOSIGNAL) != length) hang_up(fd);
}

static int dial(int node) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(nodes[node].port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  if (fd < 0 || fd >= MAX_SOCKETS) errx(1, "too many open connections: raise the limit of open files");
  if (connect(fd, (struct sockaddr *)&address, sizeof address) && errno != EINPROGRESS && errno != ECONNREFUSED) err(1, "connect");
  if (fd > highest_socket) highest_socket = fd;
  connections[fd].state = CONNECTING;
  connections[fd].node = node;
  watch(fd, EPOLL_CTL_ADD, EPOLLOUT);
  return fd;
}

static void begin_request(double due) {
  static int turn;
  turn = (turn + 1) % node_count;
  int fd = nodes[turn].idle_count > 0 ? nodes[turn].idle[--nodes[turn].idle_count] : dial(turn);
  connections[fd].due = due;
  pending++;
  if (connections[fd].state == IDLE) send_request(fd);
}

static int is_whole(const char *reply) {
  const char *end_of_head = strstr(reply, "\r\n\r\n"), *length = strstr(reply, "Content-Length:");
  if (!end_of_head) return 0;
  if (!length) return strstr(end_of_head, "\r\n0\r\n\r\n") != NULL;
  return strlen(end_of_head + 4) >= strtoul(strchr(length, ':') + 1, NULL, 10);
}

static void receive(int fd) {
  struct connection *each = &connections[fd];
  int count = read(fd, each->reply + each->length, sizeof each->reply - 1 - each->length);
  if (count <= 0 || each->state == IDLE || now() > each->due + patience) {
    hang_up(fd);
    return;
  }

  each->length += count;
  each->reply[each->length] = 0;
  if (!is_whole(each->reply)) return;
  report(fd, atoi(each->reply + strlen("HTTP/1.1 ")));
  each->state = IDLE;
  nodes[each->node].idle[nodes[each->node].idle_count++] = fd;
  if (strstr(each->reply, "Connection: close")) hang_up(fd);
}

static void hang_up_late_ones(void) {
  static double checked;
  if (now() < checked + 0.05) return;
  checked = now();
  for (int fd = 0; fd <= highest_socket; fd++) {
    enum state state = connections[fd].state;
    if ((state == CONNECTING || state == WAITING) && checked > connections[fd].due + patience) hang_up(fd);
  }
}

static void poll_once(void) {
  struct epoll_event events[MAX_EVENTS];
  int count = epoll_wait(poller, events, MAX_EVENTS, 1);
  for (int i = 0; i < count; i++) {
    int fd = events[i].data.fd;
    if (connections[fd].state == CONNECTING) {
      watch(fd, EPOLL_CTL_MOD, EPOLLIN);
      send_request(fd);
    } else {
      receive(fd);
    }
  }

  hang_up_late_ones();
}

// Returns when the phase was to end.
static double run_phase(const char *phase, double start) {
  double amount, seconds;
  if (sscanf(phase, "rate:%lf:%lf", &amount, &seconds) == 2) {
    for (long sent = 0; sent < amount * seconds && !is_stopped; poll_once()) {
      for (int i = 0; i < MAX_EVENTS / 2 && sent < amount * seconds && start + sent / amount <= now(); i++) begin_request(start + sent++ / amount);
    }
  } else if (sscanf(phase, "clients:%lf:%lf", &amount, &seconds) == 2) {
    for (; now() < start + seconds && !is_stopped; poll_once()) {
      while (pending < amount) begin_request(now());
    }
  } else {
    errx(2, "unknown phase: %s", phase);
  }

  return start + seconds;
}

static void stop(int number) { is_stopped = number; }

int main(int count, char **arguments) {
  if (count < 6) errx(2, "usage: http-load OPERATION KEYS PATIENCE_SECONDS PORT,... PHASE...");
  operation = arguments[1];
  prefix = getenv("PREFIX") ?: "";
  keys = atoi(arguments[2]);
  patience = atof(arguments[3]);
  for (char *port = strtok(arguments[4], ","); port && node_count < MAX_NODES; port = strtok(NULL, ",")) nodes[node_count++].port = atoi(port);
  if (keys < 2 || node_count == 0) errx(2, "it needs two keys and a port");

  srand(getpid());
  signal(SIGTERM, stop);
  poller = epoll_create1(0);
  began = now();
  double start = 0;
  for (int i = 5; i < count; i++) start = run_phase(arguments[i], start);
  while (pending > 0) poll_once();
  return 0;
}
