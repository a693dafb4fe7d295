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

    public ImportPace Pace { get; } = new(TimeProvider.System);

    public bool IsDryRun => options.IsDryRun;

    /// <summary>Returns false if the entity was as wanted already.</summary>
    /// <param name="line">With an empty state, it deletes the entity.</param>
    /// <exception cref="RequestException">The repair was refused, or no node answered.</exception>
    public async Task<bool> RepairAsync(EntityLine line, CancellationToken cancellation)
    {
        if (IsDryRun)
        {
            return RequireFreeValues(await PlanAsync(line, cancellation).ConfigureAwait(false));
        }

        Repair repair = await CompareAsync(line, cancellation).ConfigureAwait(false);
        if (line.Contents is null)
        {
            return await SendAsync(line, repair, cancellation).ConfigureAwait(false) == Names.RepairChanged;
        }

        var pages = new PagedPutBack(Caller, line.Key, line.Contents);
        if (!pages.TryFillHead())
        {
            if (!RequireFreeValues(await PlanAsync(line, new Repair(repair) { IsDryRun = true }, cancellation)
                .ConfigureAwait(false))
                && await TryLeaveAloneAsync(line, repair, cancellation).ConfigureAwait(false))
            {
                return false;
            }

            await pages.StageAsync(cancellation).ConfigureAwait(false);
        }

        try
        {
            bool isChanged = await SendAsync(line, new Repair(repair) { PutBack = pages.Head }, cancellation)
                .ConfigureAwait(false) == Names.RepairChanged;
            await (isChanged ? pages.FinishAsync(cancellation) : pages.AbandonAsync(cancellation))
                .ConfigureAwait(false);
            return isChanged;
        }
        catch (RefusedException refusal) when (refusal.Kind != RefusalKind.PutBackOvertaken)
        {
            await pages.AbandonAsync(cancellation).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Changes nothing. Returns null if the entity is as wanted already.</summary>
    /// <inheritdoc cref="RepairAsync" path="/exception"/>
    public async Task<RepairPlan?> PlanAsync(EntityLine line, CancellationToken cancellation) =>
        await PlanAsync(line, new Repair(await CompareAsync(line, cancellation)
            .ConfigureAwait(false))
        { IsDryRun = true }, cancellation)
            .ConfigureAwait(false);

    /// <summary>As the plan of a dry run, with the commit.</summary>
    public Task<RepairPlan?> PrepareAsync(EntityLine line, PutBack? head, CancellationToken cancellation) =>
        PlanAsync(line, new Repair(RepairOf(line)) { PutBack = head }, cancellation);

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

    /// <summary>Has an import's hold cover an entity that equals its large line. Returns false if the entity has changed meanwhile.</summary>
    private async Task<bool> TryLeaveAloneAsync(EntityLine line, Repair repair, CancellationToken cancellation)
    {
        // No page has this token, so the node refuses to put anything back.
        var unstaged = new PutBack(repair.PutBack) { IsStaged = true, Token = Caller.Runtime.NextId() | 1 };
        try
        {
            await SendAsync(line, new Repair(repair) { PutBack = unstaged }, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (RefusedException refusal) when (refusal.Kind == RefusalKind.PutBackOvertaken)
        {
            return false;
        }
    }

    private async ValueTask<Repair> CompareAsync(EntityLine line, CancellationToken cancellation)
    {
        Repair repair = RepairOf(line);
        if (line.Contents is not null)
        {
            // The node checks the kinds before any page of items is sent.
            repair.PutBack = PagedPutBack.HeadOf(line.Contents);
            repair.PutBack.Collections.Add(line.Contents.Collections.Select(each => new CollectionEdits { Name = each.Name, IsList = each.IsList }));
            var comparison = new ContentsComparison(Caller, line.Key, cancellation);
            repair.SameAtVersion = line.MustBePutBack ? 0 : await comparison.FindSameVersionAsync(line.Contents)
                .ConfigureAwait(false);
        }

        return repair;
    }

    private Repair RepairOf(EntityLine line)
    {
        var repair = new Repair(options) { AsOf = line.Contents is null ? 0 : line.AsOf, AfterErasure = line.AfterErasure };
        repair.StateClock = line.Contents is null ? 0 : line.Clock;
        repair.NeedsHold = line.NeedsHold;
        repair.UndoesStart = line.UndoesStart;
        repair.OnlyResends = line.OnlyResends;
        if (!ignoresVersions && !line.UndoesStart)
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
        Pace.OnReply(reply.RestFactor);
        reply.Unwrap(codec: null);
        return reply.Json;
    }
}
