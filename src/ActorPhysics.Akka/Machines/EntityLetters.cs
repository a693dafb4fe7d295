using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Ordering;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Context;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka.Machines;

/// <summary>Passes an actor's messages on to the entities of one type. It holds no state of an entity.</summary>
/// <param name="id">Null if each message names its entity in a <see cref="ShardingEnvelope"/>.</param>
internal sealed class EntityLetters<TEntity>(EntityClient entities, string? id) : ILetterHandler
    where TEntity : Entity
{
    private readonly EntityClient _patient = entities.WithTimeout(Letter.Patience);

    /// <summary>The entity's id, or an empty text if the message names none.</summary>
    public object LaneOf(object message) => (message is ShardingEnvelope envelope ? envelope.EntityId : id) ?? "";

    public string DescribeFailure(Letter letter) =>
        $"{typeof(TEntity).Name} '{LaneOf(letter.Message)}' did not confirm {Unwrap(letter).Request?.GetType().Name}";

    public async Task<Task<object?>[]> HandleAsync(object lane, Letter[] letters)
    {
        if (lane is not string { Length: > 0 } to)
        {
            throw new EntityException(
                EntityFailure.InvalidRequest, $"Name the entity: send new {nameof(ShardingEnvelope)}(id, request).");
        }

        // A certificate is for one call, which therefore travels alone.
        (object, string?, CallContext?)[] run =
        [
            .. letters.Select(letter => (Call: Unwrap(letter), letter.Context))
                .TakeWhile(each => !each.Call.WantsCertificate)
                .Select(each => (each.Call.Request, each.Call.Key, each.Context)),
        ];
        if (run.Length > 1)
        {
            EntityClient client = Array.TrueForAll(letters, letter => letter.IsAsked) ? entities : _patient;
            if (await OrderedCalls.AskInOrderAsync<TEntity>(client, to, run).ConfigureAwait(false) is [_, ..] outcomes)
            {
                return outcomes;
            }
        }

        return [Task.FromResult(await AskAloneAsync(to, letters[0]).ConfigureAwait(false))];
    }

    private static (object Request, string? Key, bool WantsCertificate) Unwrap(Letter letter) =>
        (letter.Message is ShardingEnvelope envelope ? envelope.Message : letter.Message) switch
        {
            CertifiedRequest { Request: IdempotentRequest keyed } => (keyed.Request, keyed.Key, true),
            IdempotentRequest { Request: CertifiedRequest certified } keyed => (certified.Request, keyed.Key, true),
            CertifiedRequest certified => (certified.Request, null, true),
            IdempotentRequest keyed => (keyed.Request, keyed.Key, false),
            var request => (request, null, false),
        };

    private async Task<object?> AskAloneAsync(string to, Letter letter)
    {
        CallContext.Resume(letter.Context);
        (object request, string? key, bool wantsCertificate) = Unwrap(letter);
        EntityRef entity = (letter.IsAsked ? entities : _patient).Get<TEntity>(to);
        return wantsCertificate
            ? new CertifiedReply(
                await entity.AskWithCertificateAsync(request, key, CancellationToken.None).ConfigureAwait(false))
            : await entity.CallAsync<object?>(request, key, CancellationToken.None).ConfigureAwait(false);
    }
}
