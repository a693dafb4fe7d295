-- The load of service.sh: wrk --threads 1 --script service.lua URL -- SYSTEM OPERATION ACCOUNTS SEED. Each write moves one cent or adds one item.
local json = { ["Content-Type"] = "application/json" }
local operations = {}
local is_restate, accounts, chosen, worker, seed
sent = 0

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

function setup(thread) worker = thread end

function init(arguments)
  is_restate, chosen, accounts = arguments[1] == "restate", operations[arguments[2]], tonumber(arguments[3])
  seed = tonumber(arguments[4])
  math.randomseed(seed)
end

function request()
  sent = sent + 1
  return chosen(math.random(accounts))
end

function done(run, latency_us)
  local errors = run.errors
  io.write(string.format('{"sent":%d,"acknowledged":%d,"failed":%d,"seconds":%f,"p50Ms":%f,"p99Ms":%f,"longestMs":%f}\n',
    worker:get("sent"), run.requests - errors.status, errors.status + errors.connect + errors.read + errors.write + errors.timeout,
    run.duration / 1e6, latency_us:percentile(50) / 1e3, latency_us:percentile(99) / 1e3, latency_us.max / 1e3))
end
