-- The load of service.sh: wrk --threads 1 --script service.lua URL -- SYSTEM OPERATION ACCOUNTS SEED [SECONDS].
-- Each write moves one cent or adds one item.
local json = { ["Content-Type"] = "application/json" }
local operations = {}
local is_restate, accounts, chosen, worker, seed
sent = 0
receipts = 0

function operations.deposits(id)
  local path = is_restate and "/accounts/a" .. id .. "/change" or "/deposits"
  return wrk.format("POST", path, json, '{"account":"a' .. id .. '","cents":1}')
end

function operations.balances(id)
  return wrk.format("GET", "/accounts/a" .. id .. (is_restate and "/read" or ""))
end

function operations.transfers(id)
  local other
  repeat other = math.random(accounts) until other ~= id
  return wrk.format("POST", is_restate and "/transfers/run" or "/transfers", json, '{"from":"t' .. id .. '","to":"t' .. other .. '","cents":1}')
end

-- All of them pay into the first account.
operations["hot-transfers"] = function()
  return wrk.format("POST", is_restate and "/transfers/run" or "/transfers", json, '{"from":"t' .. math.random(2, accounts) .. '","to":"t1","cents":1}')
end

for _, lines in ipairs({ 1, 50, 500 }) do
  operations["changes-" .. lines] = function(id) return wrk.format("POST", "/orders/" .. lines .. "/" .. id, nil, "") end
  operations["totals-" .. lines] = function(id) return wrk.format("GET", "/orders/" .. lines .. "/" .. id) end
end
operations["new-50"] = function() return wrk.format("POST", "/orders/50/" .. seed .. "-" .. sent, nil, "") end
operations["cold-deposits"] = operations.deposits
operations["watched-1"] = operations["changes-1"]
operations["sends-1"] = function(id) return wrk.format("POST", "/orders/1/" .. id .. "/send", nil, "") end

local running = {}
function operations.processes()
  local id = seed .. "-" .. sent
  running[id] = true
  return wrk.format("POST", "/checkouts/" .. id .. "/run", nil, "")
end

local function count_receipt(body)
  local id = body:match('^"?(%d+%-%d+) reserved charged shipped"?$')
  if running[id] then
    running[id] = nil
    receipts = receipts + 1
  end
end

-- A process can take seconds, so a fixed window would drop much of a slow system's work. This load ends with its last answer instead.
local function begin_processes_for(seconds)
  local ffi = require("ffi")
  ffi.cdef("int getpid(void); int kill(int pid, int signal);")
  local sigint, forever_ms = 2, 1e9
  local deadline, unanswered, is_ending = os.time() + seconds, 0, false

  function delay()
    if is_ending then return forever_ms end
    unanswered = unanswered + 1
    return 0
  end

  function response(status, _, body)
    if status == 200 then count_receipt(body) end
    unanswered = unanswered - 1
    is_ending = os.time() > deadline
    if is_ending and unanswered == 0 then
      wrk.thread:stop()
      ffi.C.kill(ffi.C.getpid(), sigint)
    end
  end
end

function setup(thread) worker = thread end

function init(arguments)
  is_restate, chosen, accounts = arguments[1] == "restate", operations[arguments[2]], tonumber(arguments[3])
  seed = tonumber(arguments[4])
  math.randomseed(seed)
  if chosen == operations.processes then begin_processes_for(tonumber(arguments[5])) end
end

function request()
  sent = sent + 1
  return chosen(math.random(accounts))
end

function done(run, latency_us)
  local errors = run.errors
  io.write(string.format('{"sent":%d,"receipts":%d,"acknowledged":%d,"failed":%d,"seconds":%f,"p50Ms":%f,"p99Ms":%f,"longestMs":%f}\n',
    worker:get("sent"), worker:get("receipts"), run.requests - errors.status,
    errors.status + errors.connect + errors.read + errors.write + errors.timeout,
    run.duration / 1e6, latency_us:percentile(50) / 1e3, latency_us:percentile(99) / 1e3, latency_us.max / 1e3))
end
