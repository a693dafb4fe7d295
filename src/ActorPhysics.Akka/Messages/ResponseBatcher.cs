using System.Collections.Immutable;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Messages;

/// <summary>
/// Collects what a replica answers within one iteration of its loop: an actor that has many answers to hear, as after a commit, hears them in one message, because a
/// message costs more on its way than what it says. Nobody waits for that: they leave when the iteration ends. Used on the loop.
/// </summary>
/// <param name="loop">The replica's.</param>
/// <param name="roster">Of the node that answers.</param>
internal sealed class ResponseBatcher(IEventLoop loop, NodeRoster roster) : ILoopWork
{
    // What a message of Akka's remoting may hold unless somebody allows it more is 128,000 bytes.
    private const int MostBytes = 32 * 1024;

    private readonly Dictionary<IActorRef, Batch> _batches = [];

    private sealed class Batch
    {
        public ImmutableArray<NodeResponse>.Builder Responses { get; } = ImmutableArray.CreateBuilder<NodeResponse>();
        public int Bytes { get; set; }
    }

    public void Tell(IActorRef asker, NodeResponse response)
    {
        if (!roster.Fits(asker, response.Bytes) && ClientResponse.TryRead(response.Response.Span, out ClientResponse large))
        {
            roster.Refuse(asker, large.RequestId, large.Outcome == ResponseOutcome.Ok ? ResponseOutcome.ResultTooLarge : large.Outcome, roster.SizeRefusal(response.Bytes));
            return;
        }

        if (!_batches.TryGetValue(asker, out Batch? batch))
        {
            if (_batches.Count == 0)
            {
                loop.Post(this);
            }

            _batches.Add(asker, batch = new Batch());
        }

        int bytes = response.Bytes;
        if (batch.Bytes + bytes > MostBytes)
        {
            Send(asker, batch);
        }

        batch.Responses.Add(response);
        batch.Bytes += bytes;
    }

    public void RunOnLoop()
    {
        foreach ((IActorRef asker, Batch batch) in _batches)
        {
            Send(asker, batch);
        }

        _batches.Clear();
    }

    private void Send(IActorRef asker, Batch batch)
    {
        if (batch.Responses.Count > 0)
        {
            asker.Tell(batch.Responses is [var only] ? only : new ResponseBatch(batch.Responses.ToImmutable()), roster.Door);
            batch.Responses.Clear();
            batch.Bytes = 0;
        }
    }
}
