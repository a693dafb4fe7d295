using System.Numerics;

namespace ActorPhysics.Entities.Queries;

/// <summary>Adds up the results of a query by group, in bounded memory.</summary>
internal static class GroupSums
{
    public const int MaxGroups = 10_000;

    public static async Task<Dictionary<TKey, T>> AddAsync<TState, TKey, T>(
        IAsyncEnumerable<KeyValuePair<string, TState>> results, Func<TState, TKey> key, Func<TState, T> value)
        where TKey : notnull
        where T : INumberBase<T>
    {
        Dictionary<TKey, T> sums = [];
        await foreach ((string id, TState state) in results.ConfigureAwait(false))
        {
            TKey group = key(state) ?? throw new InvalidOperationException($"The group of '{id}' is null. Give such states a key with ??.");
            sums[group] = checked(sums.GetValueOrDefault(group, T.Zero) + value(state));
            if (sums.Count > MaxGroups)
            {
                throw new InvalidOperationException($"A query has at most {MaxGroups} groups. Use a coarser key, or group what ReadAllAsync yields.");
            }
        }

        return sums;
    }
}
