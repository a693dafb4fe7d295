create table warehouse (w int primary key, name text not null, tax int not null, ytd bigint not null);
create table district (w int, d int, name text not null, tax int not null, ytd bigint not null, next_order int not null,
  primary key (w, d));
create table customer (w int, d int, c int, first text not null, last text not null, bad_credit bool not null,
  discount int not null, balance bigint not null, ytd_payment bigint not null, payments int not null,
  deliveries int not null, data text not null, primary key (w, d, c));
create index on customer (w, d, last, first);
create table history (w int, d int, customer_w int, customer_d int, c int, cents bigint not null, data text not null);
create table item (item int primary key, name text not null, price bigint not null, data text not null);
create table stock (w int, item int, quantity int not null, ytd bigint not null, orders int not null,
  remote_orders int not null, district_info text[] not null, data text not null, primary key (w, item));
create table orders (w int, d int, number int, c int not null, entered timestamptz not null, carrier int,
  line_count int not null, primary key (w, d, number));
create index on orders (w, d, c, number);
create table new_order (w int, d int, number int, primary key (w, d, number));
create table order_line (w int, d int, number int, line int, item int not null, supply_w int not null,
  quantity int not null, amount bigint not null, district_info text not null, delivered timestamptz,
  primary key (w, d, number, line));
create table receipt (key text primary key, reply text not null);
