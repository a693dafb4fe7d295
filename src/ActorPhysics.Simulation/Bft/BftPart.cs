using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Bft;

/// <summary>A Byzantine group of honest members on the first four nodes of the one world. The shipped client increments and reads its counter.</summary>
internal sealed class BftPart : IWorldPart
{
    private const int CheckpointBytes = 2500;
    private const int ChunkBytes = 1000;

    // Credentials need a key. The client's process never signs with it.
    private static readonly SigningKey UnusedKey = SigningKey.Create();

    private readonly BftGroup _group = SimulatedKeys.GroupOf(new GroupId(2), BftGroup.MinMembers);
    private readonly SpaceRun _run;
    private readonly SeededRandom _random;
    private readonly BftSite[] _sites;
    private readonly BftJudge _judge;
    private BftCall? _call;
    private WorldTime? _lastServed;
    private int _completed;

    public BftPart(SpaceRun run, SeededRandom random)
    {
        (_run, _random) = (run, random);
        _sites = [.. _group.Members.Select(member => new BftSite(run.Cluster[member], _group.Id, isFaulty: false))];
        _judge = new BftJudge(_group, _sites, faulty: 0, run.Events, (symptom, detail) => run.Report(symptom, BftJudge.Invariant, detail));
        run.Cluster.Watchers.Add(new BftWatcher(_group, _sites, _judge));
    }

    public IEnumerable<KeyValuePair<string, int>> Counts => [new("ByzantineCall", _completed), new("ByzantineViewChange", (int)_sites.Max(site => site.DurableView) - 1)];

    public (Symptom Symptom, string What)? Unfinished =>
        _call is not null ? (Symptom.Unanswered, $"the Byzantine group's client waits: {_judge.Describe()}")
        : !_sites.All(site => site.Driver?.Boundaries.Applied.Value >= (ulong)_judge.Committed) ? (Symptom.LeftBehind, $"a Byzantine member stays behind: {_judge.Describe()}")
        : null;

    public NodeOptions Configure(NodeOptions options) => BftWatcher.Configure(options, _group, CheckpointBytes, ChunkBytes);

    public void Start()
    {
        // The judge counts every increment in the log, so the client never gives one up.
        ClientPlan plan = _run.Plan.World.Clients with { OperationDeadline = TimeSpan.FromHours(1), MisdirectedPercent = 0 };
        var credentials = new GroupCredentials(new GroupKeys(_run.Nodes[0].Process!.Core.Options.Cluster.Id, _group), UnusedKey);
        Continue(new ClientProcess("Byzantine client", _run.Clients, plan, _random.Fork(), adjust: options => options with { Credentials = [credentials] }) { Signer = Sign });
    }

    public bool IsServedSince(WorldTime since) => _lastServed >= since;

    private static bool IsIncrement(ReadOnlyMemory<byte> encoded) => ClientRequest.TryRead(encoded.Span, out ClientRequest request) && request.Kind == RequestKind.Command
        && CommandView.TryRead(request.Operation, out CommandView command, out _) && command.Kind == CommandKind.User;

    private SignedRequest Sign(LogTime now, byte[] batch)
    {
        SignedRequest request = _group.SignRequest(SimulatedKeys.Client, now, batch, SimulatedKeys.SignerOf(SimulatedKeys.Client));
        _judge.Calls[request.Digest] = BftCodec.OperationsOf(request).Exists(IsIncrement) ? _call! : new BftCall(client: 0, isIncrement: false, floor: 0);
        return request;
    }

    private void Continue(ClientProcess process) => _run.After(_random.Exponential(_run.Plan.World.Options.ElectionTimeoutMaximum), () =>
    {
        process.IsDead = !_run.MayBegin;
        if (_run.MayBegin)
        {
            process.Watch(CallAsync(process));
        }
    });

    private async Task CallAsync(ClientProcess process)
    {
        (BftCall call, WorldTime invoked) = (_call = new BftCall(client: 0, isIncrement: !_random.OneIn(3), _judge.Counter), _run.Events.Now);
        Reply<ReadOnlyMemory<byte>> reply = call.IsIncrement
            ? await process.Client.WriteAsync(_group.Id, KvCommands.Add(BftJudge.Key, 1)).ConfigureAwait(false)
            : await process.Client.ReadAsync(_group.Id, BftJudge.Query).ConfigureAwait(false);
        _judge.Believed(call, BftJudge.CounterIn(reply.Result.Span));
        (_call, _lastServed, _completed) = (null, invoked, _completed + 1);
        Continue(process);
    }
}
