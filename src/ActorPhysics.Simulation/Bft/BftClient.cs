using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Bft;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Bft;

/// <summary>One call of a client, across its retries.</summary>
/// <param name="floor">The counter when the call began.</param>
internal sealed class BftCall(int client, bool isIncrement, long floor)
{
    public int Client => client;

    public bool IsIncrement => isIncrement;

    public long Floor => floor;

    /// <summary>The counter after this increment's first place in the log; null until it has one.</summary>
    public long? Expected { get; set; }
}

/// <summary>Opens a session, then increments and reads one counter. It believes what the shipped <see cref="ReplyTally"/> accepts.</summary>
internal sealed class BftClient(BftRun run, int number)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(350);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1.5);

    private SessionId _session;
    private CommandSequence _sequence;
    private BftCall? _call;
    private BftGroup _group = run.Group;

    public int Completed { get; private set; }

    public bool IsStopped { get; set; }

    public void Next()
    {
        bool isRead = !_session.IsNone && run.Random.OneIn(3);
        byte[] operation = isRead
            ? ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = BftJudge.Query, Level = ConsistencyLevel.StrongRead })
            : ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(_session.IsNone
                ? new CommandView { Kind = CommandKind.OpenSession, Session = new SessionId((ulong)number + 1) }
                : new CommandView { Session = _session, CompletedThrough = _sequence, Sequence = _sequence = _sequence.Next, Payload = KvCommands.Add(BftJudge.Key, 1) });
        var request = new ClientRequest { Kind = isRead ? RequestKind.Read : RequestKind.Command, Operation = operation };
        Attempt(_call = new BftCall(number, !isRead && !_session.IsNone, run.Judge.Counter), ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(request));
    }

    private void Attempt(BftCall call, byte[] operation)
    {
        if (_call != call || IsStopped)
        {
            return;
        }

        SignedRequest request = run.Group.SignRequest(SimulatedKeys.Client, run.WallTime, BftCodec.EncodeBatch(run.Random.NextBits(), [operation]), SimulatedKeys.SignerOf(SimulatedKeys.Client));
        var tally = new ReplyTally(_group, request);
        run.Judge.Calls[request.Digest] = call;
        run.After(RetryAfter, () => Attempt(call, operation));
        foreach (BftSite site in run.Sites.Where(_ => run.Network.IsHealed || !run.Random.OneIn(10)))
        {
            run.Submit(site, request, reply =>
            {
                if (_call == call && tally.Add(reply) is { } agreed)
                {
                    _group = tally.Group;
                    Complete(call, agreed);
                }
            });
        }
    }

    private void Complete(BftCall call, SignedReply reply)
    {
        (_call, Completed) = (null, Completed + 1);
        run.After(run.Random.Exponential(Pause), Next);
        if (BftCodec.ResponsesIn(reply.Results) is not [var encoded] || !ClientResponse.TryRead(encoded.Span, out ClientResponse response) || response.Outcome != ResponseOutcome.Ok)
        {
            run.Judge.Report(Symptom.WrongResult, $"client {number} believed a false refusal");
        }
        else if (_session.IsNone && SessionOpened.TryRead(response.Result, out SessionOpened opened))
        {
            _session = opened.Session;
        }
        else
        {
            run.Judge.Believed(call, BftJudge.CounterIn(response.Result));
        }
    }
}
