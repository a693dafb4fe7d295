using System.Runtime.InteropServices;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Activities;

/// <summary>
/// A node's calls of the last five minutes, by type and request, and its busiest entities. The caller passes only names that the build declares,
/// which bounds the memory. Steps follow the time of day, so that those of all nodes begin together. Thread-safe.
/// </summary>
internal sealed class RecentCalls(TimeProvider clock)
{
    public const int Steps = 30;
    public const int StepMs = 10_000;

    /// <summary>The greatest age of the steps that make up the last minute.</summary>
    public const int MinuteAge = 60_000 / StepMs;

    /// <summary>With more, a report could exceed the default size of a message of Akka.Remote.</summary>
    public const int MaxRequests = 50;

    public const int MaxBusiest = 10;

    private const int CountersPerStep = 128;
    private const string Other = "$other";

    private readonly Lock _gate = new();
    private readonly Step?[] _steps = new Step?[Steps];

    private long NowMs => Math.Max(0, clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <param name="stateBytes">0 unless the call has changed the state.</param>
    /// <param name="key">Null for a whole transaction.</param>
    public void CallEnded(
        ByteString? key, string type, string request, ReplyKind kind, int stateBytes, TimeSpan duration)
    {
        lock (_gate)
        {
            Step step = CurrentStep();
            step.TallyOf(type, request).AddCall(kind, stateBytes, duration);
            if (key is not null)
            {
                step.Entities.Add(key);
            }
        }
    }

    public void Conflicted(string type, string request)
    {
        lock (_gate)
        {
            CurrentStep().TallyOf(type, request).Conflicts++;
        }
    }

    public NodeActivity Read()
    {
        List<((string Type, string Request) Name, CallTally Tally)> tallies = [];
        List<KeyValuePair<ByteString, long>> counts = [];
        (long newest, long passedMs) = Math.DivRem(NowMs, StepMs);
        lock (_gate)
        {
            foreach (Step step in _steps.OfType<Step>().Where(step => newest - step.Number is >= 0 and < Steps))
            {
                uint age = (uint)(newest - step.Number);
                tallies.AddRange(step.Tallies.Select(each => (each.Key, new CallTally(each.Value) { Age = age })));
                counts.AddRange(age <= MinuteAge ? step.Entities.Counts : []);
            }
        }

        IEnumerable<RequestActivity> requests = tallies.GroupBy(each => each.Name, each => each.Tally)
            .Select(steps => new RequestActivity { Type = steps.Key.Type, Request = steps.Key.Request, Steps = { steps } });
        return new NodeActivity
        {
            IsMeasured = true,
            NewestStepMs = (uint)passedMs,
            Requests = { Bound(requests) },
            Busiest = { Rank(counts.Select(count => new BusyEntity { Key = count.Key, Calls = count.Value })) },
        };
    }

    /// <summary>Adds up the calls of each entity, and returns the busiest first.</summary>
    public static IEnumerable<BusyEntity> Rank(IEnumerable<BusyEntity> parts) => parts
        .GroupBy(part => part.Key)
        .Select(same => new BusyEntity { Key = same.Key, Calls = same.Sum(part => part.Calls) })
        .OrderByDescending(entity => entity.Calls)
        .Take(MaxBusiest);

    /// <summary>The rarest requests share one row, so that the totals stay right. Those that have failed are the last to go there.</summary>
    private static RequestActivity[] Bound(IEnumerable<RequestActivity> requests)
    {
        RequestActivity[] ranked =
        [
            .. requests.OrderByDescending(request => request.Steps.Any(step => step.Failed > 0))
                .ThenByDescending(request => request.Steps.Sum(CallTallies.CountCalls)),
        ];
        if (ranked.Length <= MaxRequests)
        {
            return ranked;
        }

        IEnumerable<CallTally> rest = ranked[MaxRequests..].SelectMany(request => request.Steps)
            .GroupBy(step => step.Age)
            .Select(same => new CallTally(CallTallies.Sum(same)) { Age = same.Key });
        return [.. ranked[..MaxRequests], new RequestActivity { Type = Other, Request = Other, Steps = { rest } }];
    }

    private Step CurrentStep()
    {
        long number = NowMs / StepMs;
        ref Step? step = ref _steps[number % Steps];
        if (step?.Number != number)
        {
            step = new Step(number);
        }

        return step;
    }

    private sealed class Step(long number)
    {
        public long Number => number;

        public Dictionary<(string Type, string Request), CallTally> Tallies { get; } = [];

        public FrequentKeys Entities { get; } = new(CountersPerStep);

        public CallTally TallyOf(string type, string request) =>
            CollectionsMarshal.GetValueRefOrAddDefault(Tallies, (type, request), out _) ??= new CallTally();
    }
}
