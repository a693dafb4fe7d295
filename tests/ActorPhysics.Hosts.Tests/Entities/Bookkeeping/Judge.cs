namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>A request that the provider got.</summary>
/// <param name="Charge">The application's name for the piece of work, such as the second instalment of one invoice.</param>
internal sealed record Attempt(string Key, string Charge);

/// <summary>A piece of prepaid money. Each has a name, so that a loss and a gain cannot cancel out.</summary>
/// <param name="Giver">Who has sent it to the holder; null if the holder has paid it in.</param>
internal sealed record Coin(string Name, string Holder, string? Giver = null);

/// <summary>What the clients and the provider know, beside what a service at rest shows.</summary>
internal sealed record Evidence
{
    /// <summary>From all clusters, also from the times that a restore has undone.</summary>
    public IReadOnlyList<Attempt> Attempts { get; init; } = [];

    public IReadOnlyList<string> ExpectedCharges { get; init; } = [];

    public IReadOnlyList<string> BookedCharges { get; init; } = [];

    public IReadOnlyList<Coin> ExpectedCoins { get; init; } = [];

    public IReadOnlyList<Coin> FoundCoins { get; init; } = [];

    public IReadOnlyList<(string Customer, string Text)> ErasedTexts { get; init; } = [];

    /// <summary>The states and events that can be read.</summary>
    public IReadOnlyList<(string Place, string Text)> FoundTexts { get; init; } = [];
}

/// <summary>Decides whether the books are right. It uses no code of the product.</summary>
internal static class Judge
{
    public static string[] FindViolations(Evidence evidence) =>
        [.. CheckKeys(evidence.Attempts), .. CheckCharges(evidence), .. CheckCoins(evidence), .. CheckErasures(evidence)];

    private static IEnumerable<string> CheckKeys(IReadOnlyList<Attempt> attempts) =>
    [
        .. from attempt in attempts.Distinct()
           group attempt.Key by attempt.Charge into keys
           where keys.Count() > 1
           select $"{keys.Key} was charged under the keys {string.Join(" and ", keys)}",
        .. from attempt in attempts.Distinct()
           group attempt.Charge by attempt.Key into charges
           where charges.Count() > 1
           select $"{string.Join(" and ", charges)} share the key {charges.Key}",
    ];

    private static IEnumerable<string> CheckCharges(Evidence evidence) =>
    [
        .. from charge in evidence.ExpectedCharges.Except(evidence.BookedCharges, StringComparer.Ordinal)
           select $"{charge} is not booked",
        .. from charge in evidence.BookedCharges.Except(evidence.Attempts.Select(each => each.Charge), StringComparer.Ordinal)
           select $"{charge} is booked, but was never charged",
        .. from charge in Repeated(evidence.BookedCharges)
           select $"{charge} is booked more than once",
    ];

    private static IEnumerable<string> CheckCoins(Evidence evidence) =>
    [
        .. from coin in evidence.ExpectedCoins
           where !Has(evidence.FoundCoins, coin)
           select $"{coin.Holder} has lost {coin.Name}",
        .. from coin in evidence.FoundCoins
           where !Has(evidence.ExpectedCoins, coin)
           select $"{coin.Holder} should not have {coin.Name}",
        .. from name in Repeated(evidence.FoundCoins.Select(coin => coin.Name))
           select $"{name} exists more than once",
    ];

    private static IEnumerable<string> CheckErasures(Evidence evidence) =>
        from erased in evidence.ErasedTexts
        from found in evidence.FoundTexts
        where found.Text.Contains(erased.Text, StringComparison.Ordinal)
        select $"{found.Place} has erased text of {erased.Customer}";

    private static bool Has(IEnumerable<Coin> coins, Coin coin) => coins.Any(each => each.Name == coin.Name && each.Holder == coin.Holder);

    private static IEnumerable<string> Repeated(IEnumerable<string> names) =>
        names.CountBy(name => name, StringComparer.Ordinal).Where(each => each.Value > 1).Select(each => each.Key);
}
