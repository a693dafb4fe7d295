using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Context;

/// <summary>
/// What the nodes' code declares, for a client that must enforce it. A node's own client reads its process, and any
/// other asks a node, again every few seconds. Thread-safe. See docs/design/tenants.md.
/// </summary>
/// <param name="entities">The client itself, and no view of it.</param>
internal sealed class NodeRules(EntityClient entities)
{
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CheckPollInterval = TimeSpan.FromMilliseconds(20);

    private volatile Learnt? _learnt;
    private int _isRefreshing;

    /// <summary>Whether a call must wait for <see cref="ReadAsync"/>, which compares the two declarations.</summary>
    public bool GuardsCalls => !entities.HasNodeCode && Caller.Tenants.KeepsApart;

    private EntityCaller Caller => entities.Caller;

    /// <summary>What this process declares.</summary>
    public DeclaredRules Describe()
    {
        TenantRule tenants = Caller.Tenants;
        var rules = new DeclaredRules
        {
            TenantValue = tenants.Name ?? "",
            TenantSeparator = tenants.Separator ?? 0u,
            HasReadFilters = entities.ReadFilters!.Exist(),
            AreNamesChecked = entities.Names.Check().IsCompletedSuccessfully,
        };
        rules.Types_.AddRange(entities.Types.All.Select(
            type => new TypeRules(type.Rules) { Refusal = entities.Names.RefusalOf(type) ?? "" }));
        return rules;
    }

    /// <summary>Null if the running code has no tenant.</summary>
    public async ValueTask<string?> FindTenantAsync()
    {
        IReadOnlyDictionary<string, string> values = RequestValues.All;
        return entities.HasNodeCode || values.Count == 0
            ? Caller.Tenants.TenantIn(values)
            : (await ReadAsync(entities.Timeout, CancellationToken.None).ConfigureAwait(false))
                .Tenants.TenantIn(values);
    }

    /// <summary>Returns the nodes' rules. Call it only in a client without their code.</summary>
    /// <exception cref="InvalidOperationException">This process declares other tenants than the nodes do.</exception>
    public async ValueTask<Learnt> ReadAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        Learnt learnt = _learnt ?? await FetchAsync(timeout, cancellation).ConfigureAwait(false);
        if (Caller.Clock.GetElapsedTime(learnt.Timestamp) > RefreshPeriod
            && Interlocked.Exchange(ref _isRefreshing, 1) == 0)
        {
            // After a long rest the rules may be far older than a deployment, so this caller waits for the new ones.
            learnt = await RefreshAsync(learnt, cancellation).ConfigureAwait(false);
        }

        return learnt.Mismatch is null ? learnt : throw new InvalidOperationException(learnt.Mismatch);
    }

    /// <summary>Returns the rules of a type once the nodes have compared their names with the stored ones.</summary>
    /// <exception cref="EntityException">The nodes have no such type, or refuse it.</exception>
    public async ValueTask<TypeRules?> RequireTypeAsync(
        EntityType type, TimeSpan timeout, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(Caller.Clock, timeout);
        Learnt learnt = await ReadAsync(timeout, cancellation).ConfigureAwait(false);
        if (!learnt.Accepts(type.Name))
        {
            learnt = await FetchAsync(deadline.Remaining, cancellation).ConfigureAwait(false);
        }

        while (learnt.Schemas.Rules is { AreNamesChecked: false })
        {
            await Caller.Runtime.DelayAsync(CheckPollInterval, Caller.Clock, cancellation).ConfigureAwait(false);
            learnt = deadline.IsPast
                ? throw StoredNames.NotCheckedInTime()
                : await FetchAsync(deadline.Remaining, cancellation).ConfigureAwait(false);
        }

        if (!learnt.Has(type.Name))
        {
            string known = string.Join(", ", learnt.Schemas.Rows.Select(each => each.Name));
            throw new EntityException(
                EntityFailure.UnknownRequest, $"The nodes have no entity type '{type.Name}'. They have: {known}.");
        }

        TypeRules? rules = learnt.Find(type.Name);
        return rules is { Refusal.Length: > 0 }
            ? throw new EntityException(EntityFailure.IncompatibleState, rules.Refusal)
            : rules;
    }

    private async Task<Learnt> RefreshAsync(Learnt former, CancellationToken cancellation)
    {
        try
        {
            return await FetchAsync(TimeSpan.FromSeconds(1), cancellation).ConfigureAwait(false);
        }
        catch (RequestException)
        {
            // One shard's outage must not stop the reads of the others.
            return _learnt = former with { Timestamp = Caller.Clock.GetTimestamp() };
        }
        finally
        {
            Volatile.Write(ref _isRefreshing, 0);
        }
    }

    private async Task<Learnt> FetchAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        Schemas schemas = await Caller.ReadSchemasAsync(timeout, cancellation).ConfigureAwait(false);
        TenantRule own = Caller.Tenants;
        TenantRule theirs = schemas.Rules is { TenantValue.Length: > 0 } rules
            ? new TenantRule(
                IsDeclared: true, rules.TenantValue, rules.TenantSeparator == 0 ? null : (char)rules.TenantSeparator)
            : own;
        bool isDeclaredOnlyHere = own.KeepsApart && schemas.Rules is { } declared
            && (declared.TenantValue.Length == 0 || theirs != own);
        string? mismatch = isDeclaredOnlyHere
            ? $"This process calls UseTenantValue(\"{own.Name}\"), and the nodes do not keep those tenants apart. "
                + "Make the same call there."
            : null;
        return _learnt = new Learnt(schemas, theirs, mismatch, Caller.Clock.GetTimestamp());
    }

    /// <summary>One node's answer.</summary>
    /// <param name="Mismatch">Null unless the nodes would let through what this process expects them to
    /// refuse.</param>
    internal sealed record Learnt(Schemas Schemas, TenantRule Tenants, string? Mismatch, long Timestamp)
    {
        public bool Has(string type) => Schemas.Rows.Any(each => each.Name == type);

        public bool Accepts(string type) => Has(type) && Find(type) is not { Refusal.Length: > 0 };

        /// <summary>Null for an unknown type, and from release 0.6.0.</summary>
        public TypeRules? Find(string type) => Schemas.Rules?.Types_.FirstOrDefault(each => each.Name == type);
    }
}
