using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Service;

/// <summary>Anna's purchase number N costs N cents. Compiles against the release too.</summary>
internal static class Purchase
{
    public static long TotalOf(int purchases) => Enumerable.Range(1, purchases).Sum();

    public static string ListOf(int purchases) => string.Join(',', Enumerable.Range(1, purchases));

    /// <summary>Each has an idempotency key, and each second one is a transaction. Returns her total.</summary>
    public static Task<long> MakeAsync(EntityClient entities, int number) => number % 2 == 0
        ? entities.TransactAsync($"buy-{number}", new Buy(number), transaction => transaction.Get<Customer>("anna").AskAsync(new Buy(number)))
        : entities.Get<Customer>("anna").AskAsync(new Buy(number), $"buy-{number}");
}
