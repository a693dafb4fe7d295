using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

public enum Standing { Open, Paid, Void }

[OrderedIndex(nameof(Name))]
[OrderedIndex(nameof(Cents))]
[OrderedIndex(nameof(Score))]
[OrderedIndex(nameof(Standing), nameof(Cents))]
[OrderedIndex(nameof(IsSent), nameof(Cents), nameof(Score))]
[OrderedIndex(nameof(IsSent), nameof(Name))]
public sealed class Bill
{
    public string? Name { get; set; }
    public long? Cents { get; set; }
    public double? Score { get; set; }
    public Standing Standing { get; set; }
    public bool IsSent { get; set; }
    [Indexed] public byte Region { get; set; }
    [Indexed] public Standing? Former { get; set; }
    [Indexed] public string[] Tags { get; set; } = [];
}

/// <summary>A build before the indexes. Only its rows for the name are right, and as in release 0.4.0 no stamp marks an unkeyed one.</summary>
public sealed class EarlierBill
{
    [Indexed] public string? Name { get; set; }
    public long? Cents { get; set; }
    public double? Score { get; set; }
    public Standing Standing { get; set; }
    public bool IsSent { get; set; }
    public byte Region { get; set; }
    public Standing? Former { get; set; }
    public string[] Tags { get; set; } = [];

    internal static EarlierBill Of(Bill bill) => new()
    {
        Name = bill.Name,
        Cents = bill.Cents,
        Score = bill.Score,
        Standing = bill.Standing,
        IsSent = bill.IsSent,
        Region = bill.Region,
        Former = bill.Former,
        Tags = bill.Tags,
    };
}
