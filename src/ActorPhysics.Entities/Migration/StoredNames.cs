using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Migration;

/// <summary>
/// Keeps a renamed type or collection from looking empty while its data lies under the former name. A build that
/// merely lacks a name, as after a rollback, must go on serving. So the cluster keeps a list of what builds have
/// declared, and only a name that is new beside undeclared data is refused. Thread-safe.
/// See docs/design/deployments.md.
/// </summary>
internal sealed class StoredNames(EntityCaller caller, EntityTypes types)
{
    // A line of the list is a type, followed by the collections that one build has declared for it.
    private const char Separator = '\0';

    private static readonly ByteString Key = ByteString.CopyFromUtf8("$names/declared");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Task? _check;
    private volatile string[][] _declared = [];
    private volatile Dictionary<string, string> _refusals = [];

    /// <summary>
    /// Runs the check. Other nodes' clients wait for it, so a node gives it a caller that needs no thread pool.
    /// </summary>
    public Func<Func<EntityCaller, Task<bool>>, Task> Run { get; set; } = check => check(caller);

    /// <summary>What keeps the node from being ready. It begins the check if need be.</summary>
    public IEnumerable<string> FindProblems() =>
        Check().IsCompletedSuccessfully ? _refusals.Values : [NotCheckedInTime().Message];

    public static RequestTimedOutException NotCheckedInTime() =>
        new("The node has yet to compare its entity types with the stored ones, for which all shards must answer.");

    /// <summary>Begins the check of this build's types, unless it is under way or has succeeded.</summary>
    public Task Check()
    {
        if (Volatile.Read(ref _check) is { IsFaulted: false, IsCanceled: false } begun)
        {
            return begun;
        }

        lock (_gate)
        {
            if (_check is not { IsFaulted: false, IsCanceled: false })
            {
                _check = types.All.Count == 0 ? Task.CompletedTask : Run(CheckAsync);

                // The next use begins it again, and whoever waits for it hears of the failure.
                _ = _check.ContinueWith(
                    static failed => failed.Exception,
                    CancellationToken.None,
                    TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
                    TaskScheduler.Default);
            }

            return _check;
        }
    }

    /// <summary>Null unless the check has ended, and has refused the type.</summary>
    public string? RefusalOf(EntityType type) => _refusals.GetValueOrDefault(type.Name);

    /// <exception cref="EntityException">The type is refused.</exception>
    public async ValueTask RequireTypeAsync(EntityType type, TimeSpan timeout, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(caller.Clock, timeout);
        while (Check() is { IsCompletedSuccessfully: false } check)
        {
            await check.WaitAsync(deadline.Remaining, caller.Clock, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // The application's code must not go on in the thread of the check.
            await caller.Runtime.Yield();
            cancellation.ThrowIfCancellationRequested();
            if (check.Exception?.InnerException is not (null or RequestTimedOutException or OutcomeUnknownException))
            {
                await check.ConfigureAwait(false);
            }

            if (!check.IsCompletedSuccessfully && (deadline.IsPast || !check.IsCompleted))
            {
                throw NotCheckedInTime();
            }
        }

        ThrowIfRefused(type);
    }

    public void ThrowIfRefused(EntityType type)
    {
        if (RefusalOf(type) is { } refusal)
        {
            throw new EntityException(EntityFailure.IncompatibleState, refusal);
        }
    }

    /// <summary>Whether an entity has a collection that the rules of its type do not name.</summary>
    public static bool HasUndeclared(TypeRules type, IEnumerable<string> stored) =>
        stored.Any(name => IsUndeclared(type, name));

    /// <param name="stored">The names of the collections that the entity has.</param>
    /// <exception cref="EntityException">One of them may be the former name of a collection that looks
    /// empty.</exception>
    public async Task RequireCollectionsAsync(TypeRules type, string id, string[] stored)
    {
        if (FindRenamed(type, stored) is null)
        {
            return;
        }

        await LoadAsync(caller).ConfigureAwait(false);
        if (FindRenamed(type, stored) is var (former, present))
        {
            throw new EntityException(
                EntityFailure.IncompatibleState,
                $"Entity '{type.Name}/{id}' has items in '{former}', which this build does not declare, "
                + $"and none in '{present}'. {HowToKeep(former)}");
        }
    }

    private static string HowToKeep(string former) =>
        $"If that is its new name, pass \"{former}\" to MapOf or ListOf again. "
        + $"If those items are no longer needed, put [RemovedMember(\"{former}\")] on the entity's class.";

    private static bool IsUndeclared(TypeRules type, string collection) =>
        !collection.StartsWith('$') && !type.Collections.Contains(collection)
            && !type.RemovedCollections.Contains(collection);

    private static string LineOf(EntityType type) => string.Join(Separator, type.Rules.Collections.Prepend(type.Name));

    private bool IsListed(string type) => Array.Exists(_declared, line => line[0] == type);

    /// <summary>Refuses the whole type, because entities without items would write under the new name.</summary>
    private string? FindRenamedCollection(TypeRules type)
    {
        string[] listed = [.. _declared.Where(line => line[0] == type.Name).SelectMany(line => line.Skip(1))];
        return Array.Find(listed, name => IsUndeclared(type, name)) is { } former
            && type.Collections.FirstOrDefault(name => !name.StartsWith('$') && !listed.Contains(name)) is { } added
            ? $"An earlier build has declared the collection '{former}' for '{type.Name}'. This one lacks it, "
                + $"and adds '{added}'. {HowToKeep(former)}"
            : null;
    }

    private (string Former, string Present)? FindRenamed(TypeRules type, string[] stored)
    {
        IEnumerable<(string, string)?> pairs =
            from former in stored.Order(StringComparer.Ordinal)
            where IsUndeclared(type, former)
            from present in type.Collections.Except(stored, StringComparer.Ordinal)
            where !Array.Exists(_declared, line => line[0] == type.Name && line.AsSpan(1).Contains(former)
                && line.AsSpan(1).Contains(present))
            select ((string, string)?)(former, present);
        return pairs.FirstOrDefault();
    }

    private async Task<bool> CheckAsync(EntityCaller via)
    {
        while (true)
        {
            (string[] lines, ulong version) = await LoadAsync(via).ConfigureAwait(false);
            EntityType[] unlisted = [.. types.All.Where(type => !IsListed(type.Name))];
            Dictionary<string, string> refusals = unlisted is []
                ? []
                : await FindRefusalsAsync(via, unlisted).ConfigureAwait(false);
            foreach (EntityType type in types.All)
            {
                if (FindRenamedCollection(type.Rules) is { } refusal)
                {
                    refusals[type.Name] = refusal;
                }
            }

            string[] all = [.. lines.Union(
                types.All.Where(type => !refusals.ContainsKey(type.Name)).Select(LineOf), StringComparer.Ordinal)];
            if (all.Length == lines.Length || await TrySaveAsync(via, all, version).ConfigureAwait(false))
            {
                _refusals = refusals;
                return true;
            }
        }
    }

    private async Task<Dictionary<string, string>> FindRefusalsAsync(EntityCaller via, EntityType[] unlisted)
    {
        await via.MapAsync(Timeout, CancellationToken.None).ConfigureAwait(false);
        EntityCounts[] stored = await EntityCounts.ReadAsync(via, [], Timeout, CancellationToken.None)
            .ConfigureAwait(false);
        if (stored.Where(IsUndeclaredData).MaxBy(each => each.Entities) is not { } undeclared)
        {
            return [];
        }

        return unlisted
            .Where(type => type.Name != ScheduleEntity.TypeName
                && !Array.Exists(stored, each => each.Type == type.Name && each.Entities > 0))
            .ToDictionary(type => type.Name, type => Describe(type, undeclared), StringComparer.Ordinal);

        // A type whose entities are all deleted may still have their events.
        // A mere call of an unknown type is counted too.
        bool IsUndeclaredData(EntityCounts each) => (each.Entities > 0 || IsListed(each.Type))
            && each.Type != ScheduleEntity.TypeName && !types.Removed.Contains(each.Type)
            && types.All.All(type => type.Name != each.Type);

        static string Describe(EntityType type, EntityCounts former) =>
            $"The entity type '{type.Name}' is new, while the cluster has data of '{former.Type}' "
            + $"({former.Entities} entities), which this build does not register. If it is the same type, write "
            + $"AddEntity<{type.Class.Name}>(\"{former.Type}\"). "
            + $"If that data is no longer needed, add AddRemovedEntity(\"{former.Type}\").";
    }

    private async Task<(string[] Lines, ulong Version)> LoadAsync(EntityCaller via)
    {
        EntityRow row = await via.LoadAsync(Key, Timeout, CancellationToken.None).ConfigureAwait(false);
        string[] lines = row.State.IsEmpty ? [] : JsonSerializer.Deserialize<string[]>(row.State.Span)!;
        _declared = [.. lines.Select(line => line.Split(Separator))];
        return (lines, row.Version);
    }

    private static async Task<bool> TrySaveAsync(EntityCaller via, string[] lines, ulong version)
    {
        var outcome = new Outcome { State = ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(lines)) };
        var commit =
            new Commit { ExpectedVersion = version, Version = via.Runtime.NextId() | 1, Outcomes = { outcome } };
        Reply<ReadOnlyMemory<byte>> verdict = await via
            .AskShardAsync(new EntityRequest { Key = Key, Commit = commit }, Timeout, CancellationToken.None)
            .ConfigureAwait(false);
        return verdict.Result.Span is [(byte)Verdict.Done];
    }
}
