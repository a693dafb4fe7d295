namespace ActorPhysics.Analyzers.Tests;

/// <summary>Rows without a marked span are accepted.</summary>
public sealed class DeterminismTests
{
    private const string Log = "readonly ILogger _log = null!;";

    [Theory]
    [InlineData("return [|DateTime.UtcNow|];")]
    [InlineData("var unused = [|DateTime.Now|];")]
    [InlineData("return [|DateTimeOffset.UtcNow|].AddDays(1);")]
    [InlineData("return [|Stopwatch.GetTimestamp()|];")]
    [InlineData("return [|Stopwatch.StartNew().Elapsed|];")]
    [InlineData("return [|Environment.TickCount64|];")]
    [InlineData("return [|_time.GetUtcNow()|];", "readonly TimeProvider _time = TimeProvider.System;")]
    [InlineData("var now = [|DateTime.UtcNow|]; _log.LogInformation(\"{Now}\", now); return now;", Log)]
    [InlineData("var added = _seen.TryAdd(command, [|DateTime.UtcNow|]); _log.LogInformation(\"{Added}\", added);", Log + "SortedDictionary<string, DateTime> _seen = [];")]
    [InlineData("return (new DateTime(2030, 1, 1), context.Time);")]
    [InlineData("return nameof(DateTime.Now);")]
    public Task A_clock_is_reported(string statements, string members = "") => Example.VerifyAsync("AP0001", Example.Applying(statements, members));

    [Theory]
    [InlineData("return [|Guid.NewGuid()|];")]
    [InlineData("return [|Guid.CreateVersion7()|];")]
    [InlineData("return [|Random.Shared.Next()|];")]
    [InlineData("return [|new Random()|].Next();")]
    [InlineData("return [|RandomNumberGenerator.GetInt32(6)|];")]
    [InlineData("return [|_dice.Next()|];", "readonly Random _dice = new(42);")]
    [InlineData("Func<Guid> next = [|Guid.NewGuid|]; return next();")]
    [InlineData("var dice = new Random(command.Length); return dice.Next();")]
    [InlineData("return (Guid.Parse(command), SHA256.HashData([1]));")]
    public Task A_random_value_is_reported(string statements, string members = "") => Example.VerifyAsync("AP0002", Example.Applying(statements, members));

    [Theory]
    [InlineData("[|File.AppendAllText(\"audit\", command)|];")]
    [InlineData("return [|new StreamReader(\"rates\")|].ReadLine();")]
    [InlineData("return [|_http.GetStringAsync(command).Result|];", "readonly HttpClient _http = new();")]
    [InlineData("return [|_sql.ExecuteScalar()|];", "readonly System.Data.Common.DbCommand _sql = null!;")]
    [InlineData("return [|Environment.GetEnvironmentVariable(\"FEE\")|];")]
    [InlineData("return [|Environment.MachineName|];")]
    [InlineData("return [|_settings[\"fee\"]|];", "readonly Microsoft.Extensions.Configuration.IConfiguration _settings = null!;")]
    [InlineData("[|Task.Run(() => 1)|];")]
    [InlineData("[|Parallel.For(0, 2, _ => { })|];")]
    [InlineData("_ = [|_mail.SendAsync()|];", "interface IMail { Task SendAsync(); } readonly IMail _mail = null!;")]
    [InlineData("using var bytes = new MemoryStream(); new StreamWriter(bytes).Write(Path.Combine(\"a\", command) + Environment.NewLine);")]
    [InlineData("lock (_gate) { context.Emit(\"mail\", \"\", [1]); }", "static readonly Lock _gate = new();")]
    public Task The_outside_world_is_reported(string statements, string members = "") => Example.VerifyAsync("AP0003", Example.Applying(statements, members));

    [Theory]
    [InlineData("return [|Fee|];", "public static int Fee = 1;")]
    [InlineData("return ++[|_next|];", "static int _next;")]
    [InlineData("return Interlocked.Increment(ref [|_next|]);", "static int _next;")]
    [InlineData("return [|Fee|];", "static int Fee { get; set; } public static void Configure(int fee) => Fee = fee;")]
    [InlineData("[|All|].Add(command);", "static readonly List<string> All = [];")]
    [InlineData("return [|Fees|][command];", "static readonly Dictionary<string, int> Fees = []; public static void Configure() => M.Fees[\"a\"] = 1;")]
    [InlineData("return [|Ids|].Next();", "class Counter { int _last; public int Next() => ++_last; } static readonly Counter Ids = new();")]
    [InlineData("return Fees[command];", "static readonly Dictionary<string, int> Fees = new() { [\"a\"] = 1 }; static M() { Fees.Add(\"b\", 2); }")]
    [InlineData("return _neverSet + Limit;", "static int _neverSet = 1; const int Limit = 2;")]
    [InlineData("return _table ??= new int[2];", "static int[]? _table;")]
    [InlineData("Interlocked.Increment(ref _applied);", "[NotState] static int _applied;")]
    [InlineData("return Limits.Add(1);", "static readonly ImmutableList<int> Limits = [];")]
    public Task A_static_that_can_change_is_reported(string statements, string members) => Example.VerifyAsync("AP0005", Example.Applying(statements, members));

    [Theory]
    [InlineData("_log.LogInformation(\"{At} {Id} {Host}\", DateTime.UtcNow, Guid.NewGuid(), Environment.MachineName);", Log)]
    [InlineData("Console.WriteLine(DateTime.Now); Console.Error.WriteLine(DateTime.Now); Debug.WriteLine(DateTime.Now);", "")]
    [InlineData("long start = Stopwatch.GetTimestamp(); _took?.Record(Stopwatch.GetElapsedTime(start).TotalSeconds);", "readonly Histogram<double>? _took = null;")]
    [InlineData("var watch = Stopwatch.StartNew(); watch.Stop(); if (watch.ElapsedMilliseconds > 5) { _log.LogWarning(\"slow\"); }", Log)]
    [InlineData("Note(Now());", Log + "DateTime Now() => DateTime.UtcNow; void Note(DateTime at) => _log.LogDebug(\"{At}\", at);")]
    [InlineData("_lastApplied = DateTime.UtcNow;", "[NotState] DateTime _lastApplied;")]
    [InlineData("_log.LogDebug(\"{Instance}\", _instance);", Log + "readonly Guid _instance = Guid.NewGuid();")]
    [InlineData("Console.WriteLine(_host);", "readonly string _host; M() { var name = Environment.MachineName; _host = name; }")]
    public Task Logs_and_metrics_may_hold_anything(string statements, string members) => Example.VerifyAsync("", Example.Applying(statements, members));

    [Theory]
    [InlineData("return A(3);", "object A(int n) => n == 0 ? B() : A(n - 1); static object B() => [|DateTime.UtcNow|];")]
    [InlineData("return Now(); DateTime Now() => [|DateTime.UtcNow|]; DateTime Unused() => DateTime.UtcNow;", "")]
    [InlineData("return command.Select(_ => [|DateTime.UtcNow|]).ToList();", "")]
    [InlineData("return Now;", "DateTime Now => [|DateTime.UtcNow|];")]
    [InlineData("Name = command;", "DateTime _at; string Name { get => DateTime.Now.ToString(); set => _at = [|DateTime.UtcNow|]; }")]
    [InlineData("return new Order();", "class Order { DateTime _at; public Order() => _at = [|DateTime.UtcNow|]; }")]
    [InlineData("return new Order(1);", "record Order(int Id) { public DateTime At { get; init; } = [|DateTime.UtcNow|]; }")]
    [InlineData("return new Order();", "class Entity { DateTime _at; public Entity() { _at = [|DateTime.UtcNow|]; } } class Order : Entity;")]
    [InlineData("return new Order(1);", "class Entity { DateTime _at; public Entity() { _at = [|DateTime.UtcNow|]; } } class Order : Entity { public Order(int id) { } }")]
    [InlineData("return new Order(1);", "record Entity(DateTime At); record Order(int Id) : Entity([|DateTime.UtcNow|]);")]
    [InlineData("return new Order { At = default };", "record Order { public DateTime At { get; init; } = DateTime.UtcNow; }")]
    [InlineData("return _clock.Now;", "interface IClock { DateTime Now { get; } } class Wall : IClock { public DateTime Now => [|DateTime.UtcNow|]; } readonly IClock _clock = null!;")]
    [InlineData(
        "return Read(new Fixed());",
        "interface IClock { DateTime Now { get; } } class Wall : IClock { public DateTime Now => DateTime.UtcNow; } class Fixed : IClock { public DateTime Now => default; }"
        + "static DateTime Read(IClock clock) => clock.Now;")]
    [InlineData("return _now();", "readonly Func<DateTime> _now = () => [|DateTime.UtcNow|];")]
    [InlineData("return Started;", "static readonly DateTime Started = [|DateTime.UtcNow|];")]
    [InlineData("return _opened;", "DateTime _opened = [|DateTime.UtcNow|];")]
    [InlineData("return _opened;", "DateTime _opened; public M() { var now = [|DateTime.UtcNow|]; _opened = now; }")]
    [InlineData("return _opened;", "DateTime _opened; public M() { Open(); } void Open() => _opened = [|DateTime.UtcNow|];")]
    [InlineData("return _state;", "State _state = new(); class State { public DateTime Opened { get; } = [|DateTime.UtcNow|]; }")]
    [InlineData("", "public static string NewCommand() => DateTime.UtcNow.ToString();")]
    [InlineData("", "readonly DateTime _started = DateTime.UtcNow; public override object? Query(string query) => DateTime.UtcNow - _started;")]
    public Task Calls_are_followed(string statements, string members) => Example.VerifyAsync("AP0001", Example.Applying(statements, members));

    [Fact]
    public Task Base_classes_overrides_and_other_files_are_followed() => Example.VerifyAsync(
        "AP0001",
        Example.Machine(
            """
            public override object? Apply(in ApplyContext context, string command) => (Handle(default!), Replaced(), command.Stamp());
            protected abstract object Handle(T command);
            protected virtual object Replaced() => [|DateTime.Today|];
            """,
            "abstract class Shared<T> : Base"),
        "class One : Shared<int> { protected override object Handle(int command) => [|DateTime.Now|]; }",
        "class Two : Shared<long> { protected override object Handle(long command) => 1; }",
        "static class Helpers { public static object Stamp(this string text) => [|DateTime.UtcNow|]; }");

    [Fact]
    public Task Every_method_that_all_replicas_run_is_checked() => Example.VerifyAsync("AP0002", Example.Machine(
        """
        public override void Restore(Stream snapshot) => [|Guid.NewGuid()|];
        SpaceKey? IPartitioned<string, string>.KeyOfCommand(string command) => SpaceKey.OfText($"{[|Guid.NewGuid()|]}");
        public SpaceKey? KeyOfQuery(string query) => null;
        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json([|Guid.NewGuid()|]);
        public void Absorb(Stream part) => [|Guid.NewGuid()|];
        public SpaceKey? MiddleKey(KeyRange range) => null;
        """,
        "class M : Base, IPartitioned<string, string>"));

    [Fact]
    public Task A_machine_of_bytes_is_checked_and_another_class_is_not() => Example.VerifyAsync("AP0002", """
        class Bytes : IReplicatedStateMachine
        {
            public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result) => (MachineOutcome)[|Random.Shared.Next(2)|];
            public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => default;
            public IStateCapture Capture() => StateCapture.Json(0);
            public void Restore(Stream snapshot) { }
        }

        class StateMachine { public virtual Guid Apply() => default; }
        class Other : StateMachine { public override Guid Apply() => Guid.NewGuid(); }
        """);
}
