using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// Waves of messages past a lowered backlog limit, beside providers that are slow, fail or hang. All else must finish while one still hangs. Then
/// that one recovers, and every call must have one truthful answer. It reads only the states of the <see cref="Relay"/> entities.
/// </summary>
internal sealed class BacklogWorkload : EntityWorkload
{
    private const string Invariant = "OwedWork";
    private const string Slow = "slow";
    private const string Failing = "failing";
    private const string Hanging = "hanging";
    private const int MaxWaves = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly int _maxBacklog;
    private readonly int _concurrency;
    private readonly SortedSet<int> _acknowledged = [];
    private readonly SortedDictionary<int, SortedSet<string>> _keysByOrder = [];
    private readonly List<(string Entity, int Number)> _orders = [];
    private RelayState[] _states = [];
    private string? _missing;
    private int _lastNumber;
    private int _waves;
    private bool _hangs = true;

    public BacklogWorkload(SpaceRun run, SeededRandom random)
        : base(run, random)
    {
        _maxBacklog = random.Pick([2, 5, 1000]);
        _concurrency = random.Pick([2, 64]);
        foreach (string destination in (string[])[Slow, Failing, Hanging])
        {
            Effects.AddService<ProviderRequest, int>(destination, (request, key, _) => ServeAsync(destination, request, key));
        }
    }

    public override StateMachineRegistry Machines { get; } = StateMachineRegistry.WithBuiltIns().AddEntity<Relay>(Relay.Name);

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(StateMachineRegistry.WithBuiltIns().AddEntity<Relay>(Relay.Name));

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override (Symptom Symptom, string What)? Unfinished => _missing is null ? base.Unfinished : (Symptom.Unanswered, _missing);

    public override NodeOptions Configure(NodeOptions options) => base.Configure(options) with
    {
        Effects = base.Configure(options).Effects with
        {
            MaxBacklog = _maxBacklog,
            MaxInFlight = _concurrency,
            MaxAttempts = 1_000_000,
            MaxBackoff = TimeSpan.FromSeconds(1),
        },
    };

    public override Judgement Judge() =>
        new([.. Faults().Take(1).Select(fault => new Evidence(fault.Symptom, Invariant, fault.What, Run.Events.Now.SinceBeginning))]);

    protected override async Task RoundAsync(EntityClient client)
    {
        string id = Random.Pick(Relay.Ids);
        int number = ++_lastNumber;
        object request;
        if (_waves < MaxWaves && Random.OneIn(4))
        {
            _waves++;
            request = new StartWave(number, IsByTimer: Random.OneIn(2));
        }
        else if (_orders.Count > 0 && Random.OneIn(3))
        {
            (id, int order) = Random.Pick([.. _orders.TakeLast(3)]);
            request = new CancelOrder(order);
        }
        else
        {
            _orders.Add((id, number));
            DateTimeOffset? deadline = Random.OneIn(4) ? SimulatedClock.TrueTimeAt(Run.Events.Now).AddMilliseconds(Random.Between(1, 500)) : null;
            request = new StartOrder(number, Random.Pick([Slow, Failing, Hanging]), Random.OneIn(3), deadline);
        }

        // A call to the provider that hangs may find its queue full for the rest of the run.
        await client.WithTimeout(TimeSpan.FromSeconds(1)).Get<Relay>(id).AskAsync(request).ConfigureAwait(false);
        if (request is not CancelOrder)
        {
            _acknowledged.Add(number);
        }
    }

    protected override async Task CheckAsync(EntityClient client)
    {
        await ReadUntilCompleteAsync(client).ConfigureAwait(false);
        _hangs = false;
        await ReadUntilCompleteAsync(client).ConfigureAwait(false);
        Tally.Add("WaveWorkedOff", _states.Sum(state => state.Waves.Count));
        Tally.Add("CallEndedUnattempted", _states.Sum(state => state.Answers.Count(answer => answer.End == RelayEnd.NotCarriedOut)));
    }

    private static IEnumerable<string> PathsFrom(string path, int steps) =>
        Enumerable.Range(0, steps > 0 ? Relay.Branches : 0).SelectMany(branch => PathsFrom($"{path}.{branch}", steps - 1)).Prepend(path);

    private async Task<int> ServeAsync(string destination, ProviderRequest request, string key)
    {
        if (!_keysByOrder.TryGetValue(request.Number, out SortedSet<string>? keys))
        {
            keys = new SortedSet<string>(StringComparer.Ordinal);
            _keysByOrder.Add(request.Number, keys);
        }

        keys.Add(key);
        var served = new TaskCompletionSource();
        if (destination == Slow)
        {
            Run.After(Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(1200)), served.SetResult);
        }
        else if (destination == Failing ? Random.OneIn(3) : !_hangs)
        {
            served.SetResult();
        }
        else if (destination == Failing)
        {
            throw new IOException("the provider fails");
        }

        await served.Task.ConfigureAwait(false);
        return request.Number;
    }

    private async Task ReadUntilCompleteAsync(EntityClient client)
    {
        while (!await TryAsync(ReadAsync(client)).ConfigureAwait(false) || _missing is not null)
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private async Task ReadAsync(EntityClient client)
    {
        List<RelayState> states = [];
        foreach (string id in Relay.Ids)
        {
            states.Add(await client.States<RelayState>().GetAsync(id).ConfigureAwait(false) ?? new RelayState());
        }

        _states = [.. states];
        _missing = Missing().FirstOrDefault();
    }

    private IEnumerable<string> Missing()
    {
        IEnumerable<string> paths = _states.SelectMany(state => state.Waves).SelectMany(wave => PathsFrom($"{wave}", Relay.Steps));
        foreach (string path in paths.Except(_states.SelectMany(state => state.Paths), StringComparer.Ordinal))
        {
            yield return $"the message {path} has not arrived, with a backlog of at most {_maxBacklog}";
        }

        foreach (RelayState state in _states)
        {
            IEnumerable<StartOrder> due = state.Orders.Where(order => order.Destination != Hanging || order.Deadline is not null || !_hangs);
            foreach (StartOrder order in due.Where(order => !state.Answers.Exists(answer => answer.Number == order.Number)))
            {
                yield return $"{order} has no answer{(_hangs ? ", while a provider hangs" : "")}";
            }
        }
    }

    private IEnumerable<(Symptom Symptom, string What)> Faults()
    {
        int[] started = [.. _states.SelectMany(state => state.Waves.Concat(state.Orders.Select(order => order.Number)))];
        RelayAnswer[] answers = [.. _states.SelectMany(state => state.Answers)];
        IEnumerable<string> handled = _states.SelectMany(state => state.Paths).Concat(answers.Select(answer => $"answer {answer.Number}"));
        foreach (KeyValuePair<string, int> twice in handled.CountBy(each => each, StringComparer.Ordinal).Where(each => each.Value > 1))
        {
            yield return (Symptom.ExecutedTwice, $"{twice.Key} was handled {twice.Value} times");
        }

        foreach (int lost in _states.Length == 0 ? [] : _acknowledged.Except(started))
        {
            yield return (Symptom.KeyLost, $"request {lost} was acknowledged, and is in no state");
        }

        foreach (RelayAnswer answer in answers.Where(each => each.End != RelayEnd.InDoubt))
        {
            if (_keysByOrder.ContainsKey(answer.Number) != (answer.End == RelayEnd.Done))
            {
                yield return (Symptom.WrongResult, $"{answer} is not what the provider saw");
            }
        }

        foreach ((int order, SortedSet<string> keys) in _keysByOrder.Where(each => each.Value.Count > 1))
        {
            yield return (Symptom.UnfencedEffect, $"call {order} came under the keys {string.Join(" and ", keys)}");
        }
    }
}
