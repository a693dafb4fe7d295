using System.Collections.Immutable;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Requests;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The journal plugin: one stream for each persistence id, fenced by each recovery. See docs/design/persistence-plugins.md.</summary>
internal sealed class StreamJournal(Config config) : AsyncWriteJournal
{
    // Atomic writes share a command up to this size, which fits Akka.Remote's default frame.
    private const int BatchBytes = 48 * 1024;

    private readonly PluginConnection _connection = ActorPhysicsPersistence.Get(Context.System).Of(Context.Self.Path.Name);
    private readonly PayloadCodec _codec = new(Context.System, config.GetString("serializer"));

    // The base class calls the plugin's methods while it handles a request, but does not say which actor asked.
    private object? _request;

    private sealed record EncodedWrite(string PersistenceId, NewEvent[] Events, long Bytes)
    {
        /// <summary>Why the write is certainly not stored.</summary>
        public Exception? Rejection { get; set; }
    }

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) => _connection.CheckHealthAsync(cancellationToken);

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        IActorRef actor = Context.Watch(Request<ReplayMessages>().PersistentActor);
        if (_connection.Claims.OwnOf(actor, persistenceId) is { } fenced && fenced.TryStartReplay())
        {
            // A second fence could supersede an incarnation that has saved a snapshot since this one loaded its own.
            return Task.FromResult(fenced.Writer.AtFence.LastSequence);
        }

        WriterClaim claim = _connection.Claims.Add(actor, persistenceId);
        claim.TryStartReplay();
        return InOrderAsync(persistenceId, async streams => (await claim.FenceAsync(streams, cancellationToken).ConfigureAwait(false)).LastSequence);
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        await foreach ((_, StreamPage page) in _connection.ReplayAsync(persistenceId, fromSequenceNr, toSequenceNr, max).ConfigureAwait(false))
        {
            foreach (StreamEvent stored in page.Events)
            {
                recoveryCallback(_codec.Decode(stored));
            }
        }
    }

    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        // One failing event adapter would end the enumeration of messages, so the request's writes are adapted one by one.
        WriteMessages request = Request<WriteMessages>();
        List<EncodedWrite> writes = new(capacity: 1);
        foreach (IPersistentEnvelope message in request.Messages)
        {
            if (message is AtomicWrite write)
            {
                writes.Add(Encode(write));
            }
        }

        await (writes is [{ Rejection: null } only]
            ? StoreAsync(request.PersistentActor, [only], cancellationToken)
            : StoreByIdAsync(request.PersistentActor, writes, cancellationToken)).ConfigureAwait(false);
        return writes.TrueForAll(write => write.Rejection is null) ? null : writes.Select(write => write.Rejection).ToImmutableList();
    }

    protected override async Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        WriterClaim? claim = _connection.Claims.Find(Request<DeleteMessagesTo>().PersistentActor, persistenceId);
        try
        {
            await InOrderAsync(persistenceId, streams => streams.DeleteThroughAsync(persistenceId, Math.Max(0, toSequenceNr), claim?.Epoch, cancellationToken)).ConfigureAwait(false);
        }
        catch (StreamFencedException refusal)
        {
            throw new WriterSupersededException(persistenceId, refusal);
        }
    }

    protected override void PreStart()
    {
        base.PreStart();
        _connection.Journal = Self;
    }

    protected override bool AroundReceive(Receive receive, object message)
    {
        _request = message;
        bool isHandled = base.AroundReceive(receive, message);
        _request = null;
        return isHandled;
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is Terminated terminated)
        {
            _connection.Claims.StopSharing(terminated.ActorRef);
        }

        return message is Terminated;
    }

    private T Request<T>() => _request is T request ? request : throw new InvalidOperationException($"Akka.Persistence called the journal outside of {typeof(T).Name}.");

    private Task<T> InOrderAsync<T>(string persistenceId, Func<StreamClient, Task<T>> call) => _connection.Writes.RunAsync(persistenceId, () => _connection.CallAsync(call));

    private EncodedWrite Encode(AtomicWrite write)
    {
        var given = (IImmutableList<IPersistentRepresentation>)write.Payload;
        var events = new NewEvent[given.Count];
        long now = DateTime.UtcNow.Ticks, bytes = 0;
        try
        {
            for (int i = 0; i < events.Length; i++)
            {
                // Only copied events come with a timestamp, and adapting them drops it.
                IPersistentRepresentation each = given[i];
                events[i] = _codec.Encode(AdaptToJournal(each), each.Timestamp > 0 ? each.Timestamp : now);
                bytes += events[i].Data.Length + (events[i].Tags?.Sum(tag => (long)tag.Length) ?? 0);
            }

            string? problem = bytes > _connection.MaxCommandBytes
                ? $"{bytes} bytes are too large: the limit is {_connection.MaxCommandBytes} (actorphysics.limits.max-command-bytes, at most half of akka.remote.dot-netty.tcp.maximum-frame-size)"
                : StreamClient.ValidateAppend(write.PersistenceId, events);
            return problem is null ? new EncodedWrite(write.PersistenceId, events, bytes) : throw new NotSupportedException($"The journal cannot store this write: {problem}");
        }
        catch (Exception rejection)
        {
            return new EncodedWrite(write.PersistenceId, [], 0) { Rejection = rejection };
        }
    }

    private Task StoreByIdAsync(IActorRef actor, List<EncodedWrite> writes, CancellationToken cancellation) =>
        Task.WhenAll(writes.Where(write => write.Rejection is null).GroupBy(write => write.PersistenceId).Select(group => StoreAsync(actor, [.. group], cancellation)));

    private Task<Done> StoreAsync(IActorRef actor, EncodedWrite[] writes, CancellationToken cancellation)
    {
        WriterClaim? claim = _connection.Claims.Find(actor, writes[0].PersistenceId);
        return _connection.Writes.RunAsync(writes[0].PersistenceId, () => AppendAsync(writes, claim?.Epoch, cancellation));
    }

    /// <summary>Appends writes of one persistence id in order, halving a batch until it fits into a command. A failure leaves the later writes unsent.</summary>
    private async Task<Done> AppendAsync(ArraySegment<EncodedWrite> writes, long? epoch, CancellationToken cancellation)
    {
        string persistenceId = writes[0].PersistenceId;
        if (writes.Count == 1 || writes.Sum(write => write.Bytes) <= BatchBytes)
        {
            try
            {
                NewEvent[] events = writes.Count == 1 ? writes[0].Events : [.. writes.SelectMany(write => write.Events)];
                await _connection.CallAsync(streams => streams.AppendAsync(persistenceId, events, new AppendOptions { Epoch = epoch, Pin = true }, cancellation)).ConfigureAwait(false);
                return Done.Instance;
            }
            catch (RequestException refusal) when (refusal is StreamFencedException or StreamConflictException)
            {
                throw new WriterSupersededException(persistenceId, refusal);
            }
            catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.TooLarge)
            {
                if (writes.Count == 1)
                {
                    writes[0].Rejection = refusal;
                    return Done.Instance;
                }
            }
        }

        await AppendAsync(writes[..(writes.Count / 2)], epoch, cancellation).ConfigureAwait(false);
        return await AppendAsync(writes[(writes.Count / 2)..], epoch, cancellation).ConfigureAwait(false);
    }
}
