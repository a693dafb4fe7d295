using System.Runtime.Serialization;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Event;

namespace ActorPhysics.Akka.Machines;

/// <summary>
/// Passes messages on to the entities of one type, and replies with the result or with <see cref="Status.Failure"/>. One sender's messages to one entity
/// keep their order. It holds no state of an entity, so any number of these may run.
/// </summary>
/// <param name="id">Null if each message names its entity in a <see cref="ShardingEnvelope"/>.</param>
internal sealed class EntityActor<TEntity>(EntityClient entities, string? id) : UntypedActor
    where TEntity : Entity
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<(string? Id, IActorRef Sender), Task> _lastCalls = [];

    protected override void OnReceive(object message)
    {
        if (message is Ended ended)
        {
            if (_lastCalls.GetValueOrDefault(ended.Pair)?.IsCompleted == true)
            {
                _lastCalls.Remove(ended.Pair);
            }

            return;
        }

        (string? to, object request) = message is ShardingEnvelope envelope ? (envelope.EntityId, envelope.Message) : (id, message);
        (string?, IActorRef) pair = (to, Sender);
        IActorRef? asker = Sender.IsNobody() || Sender.Equals(Context.System.DeadLetters) ? null : Sender;
        _lastCalls[pair] = CallAsync(_lastCalls.GetValueOrDefault(pair, Task.CompletedTask), to, request, asker, Self);
        _ = _lastCalls[pair].PipeTo(Self, success: () => new Ended(pair));
    }

    private static (object Request, string? Key, bool WantsCertificate) Unwrap(object message) => message switch
    {
        CertifiedRequest { Request: IdempotentRequest keyed } => (keyed.Request, keyed.Key, true),
        IdempotentRequest { Request: CertifiedRequest certified } keyed => (certified.Request, keyed.Key, true),
        CertifiedRequest certified => (certified.Request, null, true),
        IdempotentRequest keyed => (keyed.Request, keyed.Key, false),
        _ => (message, null, false),
    };

    private async Task CallAsync(Task earlier, string? to, object message, IActorRef? asker, IActorRef self)
    {
        await earlier.ConfigureAwait(false);
        (object request, string? key, bool wantsCertificate) = Unwrap(message);
        try
        {
            EntityRef entity = entities.Get<TEntity>(to ?? throw new EntityException(EntityFailure.InvalidRequest, $"Name the entity: send new {nameof(ShardingEnvelope)}(id, request)."));
            object? reply = wantsCertificate
                ? new CertifiedReply(await entity.AskWithCertificateAsync(request, key, CancellationToken.None).ConfigureAwait(false))
                : await entity.CallAsync<object?>(request, key, CancellationToken.None).ConfigureAwait(false);

            // Akka cannot send null.
            asker?.Tell(reply ?? new Status.Success(null), self);
        }
        catch (Exception fault) when (asker is not null)
        {
            bool isPortable = fault is RefusedException or EntityException || asker.Path.Address.HasLocalScope;
            asker.Tell(new Status.Failure(isPortable ? fault : new RemoteRequestException(fault.Message, fault is not RequestException { MayHaveTakenEffect: false })), self);
        }
        catch (Exception fault)
        {
            _log.Warning(fault, "{0} '{1}' did not confirm {2}, which has no sender", typeof(TEntity).Name, to, request?.GetType().Name);
        }
    }

    private sealed record Ended((string? Id, IActorRef Sender) Pair) : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}

/// <summary>Akka.Remote drops the cause of a failure unless it has a serialization constructor.</summary>
internal sealed class RemoteRequestException(string message, bool mayHaveTakenEffect) : RequestException(message), ISerializable
{
    private RemoteRequestException(SerializationInfo info, StreamingContext context)
        : this(info.GetString(nameof(Message))!, info.GetInt32(nameof(MayHaveTakenEffect)) != 0)
    {
    }

    public override bool MayHaveTakenEffect => mayHaveTakenEffect;

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        info.AddValue(nameof(Message), Message);
        info.AddValue(nameof(MayHaveTakenEffect), mayHaveTakenEffect ? 1 : 0);
    }
}
