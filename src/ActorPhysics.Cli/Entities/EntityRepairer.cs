using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Has the nodes put or delete entities. Thread-safe.</summary>
/// <param name="options">What all its repairs share.</param>
/// <param name="ignoresVersions">Whether an entity is changed whatever its version.</param>
internal sealed class EntityRepairer(ActorPhysicsClient client, Repair options, bool ignoresVersions)
{
    private readonly EntityCaller _caller = new(client);

    public bool IsDryRun => options.IsDryRun;

    /// <summary>Returns false if the entity was as wanted already.</summary>
    /// <param name="state">Empty to delete the entity.</param>
    /// <param name="version">0 if the entity must not exist.</param>
    /// <param name="form">Null if the state was written by hand.</param>
    /// <exception cref="RequestException">The repair was refused, or no node answered.</exception>
    public async Task<bool> RepairAsync(ByteString key, ByteString state, ulong version, int? form, CancellationToken cancellation)
    {
        var repair = new Repair(options);
        if (!ignoresVersions)
        {
            repair.Version = version;
        }

        if (form is { } number)
        {
            repair.Form = number;
        }

        var message = new Message { Name = Names.RepairMessage, Json = state };
        var call = new EntityCall { Key = key, Origin = new Origin(), Message = message, Repair = repair };
        try
        {
            CallReply reply = await _caller.CallAsync(call, client.Options.RequestTimeout, cancellation);
            reply.Unwrap(codec: null);
            return reply.Json == Names.RepairChanged;
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.BadRequest)
        {
            throw new RequestRefusedException(refusal.Outcome, $"{refusal.Message} (a node of an earlier release cannot repair entities)");
        }
    }
}
