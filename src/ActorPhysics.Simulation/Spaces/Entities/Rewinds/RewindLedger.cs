namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

/// <summary>An order, with the moments between which its client waited.</summary>
internal sealed class PlacedOrder(Order order, int began)
{
    public Order Order => order;

    public int Began => began;

    /// <summary>The largest number unless it was acknowledged.</summary>
    public int Ended { get; set; } = int.MaxValue;

    /// <summary>Whether a purse has acknowledged it after its put-back.</summary>
    public bool IsAfterPutBack { get; set; }
}

/// <summary>
/// Judges rewinds by what clients and the provider have seen, and reads no backup. Each method returns the first fault,
/// or null. See docs/design/rewinds.md.
/// </summary>
internal sealed class RewindLedger
{
    private int _moment;

    public List<PlacedOrder> Orders { get; } = [];

    public List<(Levy Levy, string Key, int At)> Charges { get; } = [];

    public (int Began, int Ended) Backup { get; set; }

    /// <summary>When the first run of the import began.</summary>
    public int ImportBegan { get; set; }

    public int Next() => ++_moment;

    /// <summary>
    /// The first property: each order takes effect whole and once, or not at all, and the money adds up.
    /// </summary>
    /// <param name="hasLaterOrders">Whether the cluster is that which clients went on using.</param>
    public string? FindFaultInBooks(PurseAudit[] purses, bool hasLaterOrders)
    {
        ILookup<string, int> entries = purses.SelectMany(static purse => purse.Entries)
            .ToLookup(static entry => entry.Key, static entry => entry.Value);
        long deposited = 0;
        foreach (PlacedOrder placed in Orders)
        {
            Order order = placed.Order;
            bool isThere = entries.Contains($"{order.Number} order");
            bool mustBeThere = placed.Ended < Backup.Began
                || (hasLaterOrders && placed.IsAfterPutBack);
            bool mustBeGone = placed.Began > Backup.Ended && (!hasLaterOrders || placed.Ended < ImportBegan);
            if (isThere ? mustBeGone : mustBeThere)
            {
                return $"{order} {(isThere ? "was not undone" : "is lost")}";
            }

            foreach (string step in (string[])["order", "debit", "pass", "credit", "charged", "failure"])
            {
                int times = entries[$"{order.Number} {step}"].Sum();
                if (times != (isThere && StepsOf(order.Kind).Contains(step) ? 1 : 0))
                {
                    return $"the step '{step}' of {order}, which is {(isThere ? "there" : "undone")}, has taken "
                        + $"effect {times} times";
                }
            }

            deposited += isThere && order.Kind == OrderKind.Deposit ? order.Number : 0;
        }

        long sum = purses.Sum(static purse => purse.Balance);
        return sum == deposited ? null : $"the purses have {sum}, and {deposited} was deposited";
    }

    /// <summary>
    /// The second property, where late calls of the undone history may still arrive. Call it just before the release.
    /// </summary>
    public string? FindMarkedWork(OnlookerState? onlooker) =>
        Charges.Find(static each => each.Levy.Mark != 0) is { Levy: { } early }
            ? $"the provider got {early} before the release"
        : onlooker is { Mark: not 0 } ? "an entity outside the set got a message before the release"
        : null;

    /// <summary>The second property, where nothing was under way at the rewind.</summary>
    public string? FindCallSince(int rewind) =>
        Charges.Find(each => each.At > rewind) is { Levy: { } early } ? $"the provider got {early} before the release"
            : null;

    /// <summary>The third property: the calls of an order in the backup have one key, and an own key is kept.</summary>
    public string? FindChangedKey()
    {
        foreach (IGrouping<int, string> keys in Charges.GroupBy(
            static each => each.Levy.Order, static each => each.Key))
        {
            string? own = Levy.OwnKeyOf(keys.Key);
            bool isInBackup = Orders.Exists(each => each.Order.Number == keys.Key && each.Ended < Backup.Began);
            if (own is null ? isInBackup && keys.Distinct().Count() > 1 : keys.Any(key => key != own))
            {
                return $"the provider got order {keys.Key} under the keys {string.Join(" and ", keys.Distinct())}";
            }
        }

        return null;
    }

    /// <summary>The fourth property.</summary>
    public static string? FindDifference(PurseAudit[] restored, PurseAudit[] putBack) =>
        restored.Zip(putBack, static (one, other) => (Restored: TextOf(one), PutBack: TextOf(other)))
            .FirstOrDefault(static pair => pair.Restored != pair.PutBack) is { Restored: not null } found
            ? $"a purse has [{found.Restored}] after the restore, and [{found.PutBack}] after a put-back of all"
            : null;

    public static string TextOf(PurseAudit purse) =>
        $"{purse.Balance}: "
        + $"{string.Join(", ", purse.Entries.Select(static each => $"{each}").Order(StringComparer.Ordinal))}";

    private static string[] StepsOf(OrderKind kind) => kind switch
    {
        OrderKind.Deposit => ["order"],
        OrderKind.Swap => ["order", "debit", "credit"],
        OrderKind.Pull => ["order", "debit", "credit", "charged"],
        _ => ["order", "debit", "pass", "credit", "charged"],
    };
}
