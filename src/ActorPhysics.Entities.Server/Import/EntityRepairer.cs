using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Has the nodes put or delete entities. Thread-safe.</summary>
/// <param name="options">What all its repairs share.</param>
/// <param name="ignoresVersions">Whether an entity is changed whatever its version.</param>
internal sealed class EntityRepairer(ActorPhysicsClient client, Repair options, bool ignoresVersions)
{
    public EntityCaller Caller { get; } = new(client);

    public ImportPace Pace { get; } = new(client.Options.Clock);

    public bool IsDryRun => options.IsDryRun;

    public bool RestoresErased => options.RestoresErased;

    /// <summary>Null unless its lines are from a backup.</summary>
    private FrozenEntities? Frozen { get; init; }

    /// <summary>Returns one that only tries its lines.</summary>
    public EntityRepairer AsDryRun() => new(client, new Repair(options) { IsDryRun = true }, ignoresVersions);

    /// <summary>Returns one that replaces these entities. </summary>
    public EntityRepairer Replacing(FrozenEntities frozen) => new(client, options, ignoresVersions) { Frozen = frozen };

    /// <summary>Returns false if the entity was as wanted already.</summary>
    /// <param name="line">With an empty state, it deletes the entity.</param>
    /// <exception cref="RequestException">The repair was refused, or no node answered.</exception>
    public async Task<bool> RepairAsync(EntityLine line, CancellationToken cancellation)
    {
        if (IsDryRun)
        {
            return RequireFreeValues(await PlanAsync(line, cancellation).ConfigureAwait(false));
        }

        await (Frozen?.StageAsync(line, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        return await SendAsync(line, RepairOf(line), cancellation).ConfigureAwait(false) == Names.RepairChanged;
    }

    /// <summary>Changes nothing. Returns null if the entity is as wanted already.</summary>
    /// <inheritdoc cref="RepairAsync" path="/exception"/>
    public Task<RepairPlan?> PlanAsync(EntityLine line, CancellationToken cancellation) =>
        PlanAsync(line, new Repair(RepairOf(line)) { IsDryRun = true }, cancellation);

    /// <summary>As the plan of a dry run, with the commit. Its first attempt has staged the line.</summary>
    public Task<RepairPlan?> PrepareAsync(EntityLine line, CancellationToken cancellation) =>
        PlanAsync(line, RepairOf(line), cancellation);

    /// <summary>Returns whether anything would change.</summary>
    private static bool RequireFreeValues(RepairPlan? plan) =>
        plan?.Claims.FirstOrDefault(claim => claim.Holders.Count > 0) is { } taken ? throw UniqueValues.RefusalOf(taken) : plan is not null;

    private async Task<RepairPlan?> PlanAsync(EntityLine line, Repair repair, CancellationToken cancellation)
    {
        ByteString reply = await SendAsync(line, new Repair(repair) { WantsPlan = true }, cancellation)
            .ConfigureAwait(false);
        if (reply == Names.RepairUnchanged)
        {
            return null;
        }

        return reply == Names.RepairChanged ? new RepairPlan() : RepairPlan.Parser.ParseFrom(reply);
    }

    private Repair RepairOf(EntityLine line)
    {
        var repair = new Repair(options) { AfterErasure = line.AfterErasure };
        repair.RestoresErased |= line.IsOfNewerEntity;
        if (line.Contents is { } contents)
        {
            repair.Replaces = new Replacement
            {
                Id = Frozen?.Id ?? 0,
                UndoneBefore = Frozen?.UndoneBefore ?? 0,
                Digest = Frozen?.Digest ?? 0,
                AsOf = line.AsOf,
                KeepsTimers = contents.Timers is null,
            };
            repair.Replaces.Collections.Add(
                contents.Collections.Select(each => new CollectionEdits { Name = each.Name, IsList = each.IsList }));
        }

        if (!ignoresVersions && !line.IsOfNewerEntity)
        {
            repair.Version = line.Version;
        }

        if (line.Form is { } number)
        {
            repair.Form = number;
        }

        return repair;
    }

    private async Task<ByteString> SendAsync(EntityLine line, Repair repair, CancellationToken cancellation)
    {
        var message = new Message { Name = Names.RepairMessage, Json = line.State };
        var call = new EntityCall { Key = line.Key, Origin = new Origin(), Message = message, Repair = repair };
        CallReply reply = await Caller.CallAsync(call, client.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false);
        Pace.OnReply(line.Contents is null ? reply.RestFactor : 0);
        reply.Unwrap(codec: null);
        return reply.Json;
    }
}
