using System.Text;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Passes the requests of actors to the router, and sends the responses back. Responses that are ready in the same turn of the loop share a message, because a
/// message costs more than its content.
/// </summary>
internal sealed class ActorRequesters(IEventLoop loop, IRequestSink router, NodeRoster roster, PeerCalls calls) : ILoopWork
{
    // Well below Akka.Remote's default frame of 128,000 bytes.
    private const int MaxBatchBytes = 30 * 1024;

    // Akka.Remote's send queue has no bound, and consensus messages wait in it too.
    private const int WindowBytes = 2 * 1024 * 1024;
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    // An actor is listed while it is owed a response.
    private readonly Dictionary<(IActorRef Actor, NodeId Node), ActorRequester> _waiting = [];
    private readonly HashSet<ActorRequester> _answered = [];

    /// <param name="from">The sender's node if it asks as that node; <c>default</c> for a client.</param>
    public void Accept(IActorRef sender, NodeId from, in ClientRequest request)
    {
        if (!_waiting.TryGetValue((sender, from), out ActorRequester? requester))
        {
            _waiting.Add((sender, from), requester = new ActorRequester(this, roster, calls, sender, from));
            router.Admit(requester);
        }

        router.Accept(requester, request);
    }

    /// <summary>A failed replica leaves requests unanswered. They must not count against their senders' limit for ever.</summary>
    public void ResetCounts() => _waiting.Clear();

    public void RunOnLoop()
    {
        foreach (ActorRequester requester in _answered)
        {
            requester.Flush();
            if (requester.Pending == 0)
            {
                _waiting.Remove((requester.Actor, requester.Node));
                router.Forget(requester);
            }
        }

        _answered.Clear();
    }

    private void FlushSoon(ActorRequester requester)
    {
        if (_answered.Add(requester) && _answered.Count == 1)
        {
            loop.Post(this);
        }
    }

    private sealed class ActorRequester(ActorRequesters owner, NodeRoster roster, PeerCalls calls, IActorRef actor, NodeId from) : Requester
    {
        private readonly List<NodeResponse> _batch = [];
        private int _bytes;

        public IActorRef Actor => actor;

        public override NodeId Node => from;

        public override bool ReadsOutboxFromLeader => true;

        public override int AnswerWindowBytes => from == default ? WindowBytes : 0;

        public override string AddressOf(NodeId node) => roster.TextOf(node);

        public override void WhenDelivered(Action delivered)
        {
            if (Pending == 0)
            {
                delivered();
                return;
            }

            Flush();
            _ = ProbeAsync(delivered);
        }

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            var message = NodeResponse.Of(response, proof);
            if (!roster.Frame.Fits(actor, message.Bytes))
            {
                message = NodeResponse.Of(WithoutResult(response) with { Detail = Encoding.UTF8.GetBytes(roster.Frame.Refusal(message.Bytes)) });
            }

            if (_bytes + message.Bytes > MaxBatchBytes)
            {
                Flush();
            }

            _batch.Add(message);
            _bytes += message.Bytes;
            owner.FlushSoon(this);
        }

        public void Flush()
        {
            if (_batch.Count > 0)
            {
                calls.Respond(actor, new ResponseBatch([.. _batch]), _bytes);
                _batch.Clear();
                _bytes = 0;
            }
        }

        /// <summary>Every actor answers <see cref="Identify"/>, in any release, and does so after the messages before it.</summary>
        private async Task ProbeAsync(Action delivered)
        {
            try
            {
                await actor.Ask<ActorIdentity>(new Identify(messageId: null), ProbeTimeout).ConfigureAwait(false);
            }
            catch (Exception)
            {
                // The probe or its answer was lost. The next window goes out all the same.
            }

            delivered();
        }
    }
}
