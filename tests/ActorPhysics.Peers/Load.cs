using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace ActorPhysics.Peers;

/// <summary>A closed loop on one connection to the leader: each answer sends that client's next put. It counts as compare/etcd-load does.</summary>
internal sealed class Load
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly Connection _leader;
    private readonly LoadOptions _options;
    private readonly byte[] _value;
    private readonly Random _random = new(1);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TimeSpan _begin;
    private readonly TimeSpan _end;
    private readonly TimeSpan[] _sentAt;
    private readonly List<double> _latenciesMs = [];
    private int _unanswered;
    private int _operations;
    private int _errors;

    private Load(Connection leader, LoadOptions options)
    {
        _leader = leader;
        _options = options;
        _value = new byte[options.ValueBytes];
        _random.NextBytes(_value);
        _begin = TimeSpan.FromSeconds(options.WarmupSeconds);
        _end = _begin + TimeSpan.FromSeconds(options.Seconds);
        _sentAt = new TimeSpan[options.Clients];
    }

    public static async Task<int> RunAsync(Addresses addresses, LoadOptions options)
    {
        foreach (IPEndPoint node in Addresses.Nodes.Select(addresses.FrontEnd))
        {
            if (await LeadsAsync(node) && await ConnectAsync(node) is { } leader)
            {
                return await new Load(leader, options).MeasureAsync();
            }
        }

        Console.Error.WriteLine("no node leads");
        return 1;
    }

    /// <summary>Only the leader commits a put: the others refuse it.</summary>
    private static async Task<bool> LeadsAsync(IPEndPoint node)
    {
        using Connection? connection = await ConnectAsync(node);
        if (connection is null)
        {
            return false;
        }

        TaskCompletionSource<bool> committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.Send(new(0, Store.Put("probe", [])));
        await Task.WhenAny(committed.Task, connection.RunAsync(answer => committed.TrySetResult(answer.Body is [1])), Task.Delay(Patience));
        return committed.Task.IsCompleted && await committed.Task;
    }

    private static async Task<Connection?> ConnectAsync(IPEndPoint node)
    {
        Socket socket = new(node.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(node);
            return new(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    private async Task<int> MeasureAsync()
    {
        for (int client = 0; client < _options.Clients; client++)
        {
            Send(client);
        }

        // From here on only the connection's reader touches the counters, until it ends.
        Task running = _leader.RunAsync(Receive);
        TimeSpan cpuBefore = await CpuTimeAtAsync(_begin);
        TimeSpan cpu = await CpuTimeAtAsync(_end) - cpuBefore;
        await Task.WhenAny(running, Task.Delay(Patience));
        _leader.Dispose();
        await running;

        _latenciesMs.Sort();
        Console.WriteLine(JsonSerializer.Serialize(new
        {
            perSecond = (double)_operations / _options.Seconds,
            operations = _operations,
            seconds = _options.Seconds,
            errors = _errors + _unanswered,
            loaderCpuSeconds = cpu.TotalSeconds,
            latency = new { p50Ms = Percentile(0.5), p99Ms = Percentile(0.99) },
        }));
        return _operations > 0 ? 0 : 1;
    }

    private void Send(int client)
    {
        _unanswered++;
        _sentAt[client] = _clock.Elapsed;
        _leader.Send(new(client, Store.Put($"bench-{_random.Next(_options.Keys)}", _value)));
    }

    private void Receive(Frame answer)
    {
        TimeSpan sent = _sentAt[answer.Id], now = _clock.Elapsed;
        _unanswered--;
        if (sent >= _begin && answer.Body is [1])
        {
            _latenciesMs.Add((now - sent).TotalMilliseconds);
            _operations += now < _end ? 1 : 0;
        }
        else if (sent >= _begin)
        {
            _errors++;
        }

        if (now < _end)
        {
            Send(answer.Id);
        }
        else if (_unanswered == 0)
        {
            _leader.Dispose();
        }
    }

    private async Task<TimeSpan> CpuTimeAtAsync(TimeSpan time)
    {
        await Task.Delay(TimeSpan.FromTicks(Math.Max(0, (time - _clock.Elapsed).Ticks)));
        return Environment.CpuUsage.TotalTime;
    }

    private double Percentile(double part) => _latenciesMs.Count == 0 ? 0 : _latenciesMs[(int)(part * _latenciesMs.Count)];
}
