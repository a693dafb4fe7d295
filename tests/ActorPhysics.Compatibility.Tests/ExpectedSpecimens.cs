namespace ActorPhysics.Compatibility.Tests;

/// <summary>What each kind of <see cref="Entities.Specimen"/> must show, whichever build has stored it.</summary>
internal static class ExpectedSpecimens
{
    public static IReadOnlyDictionary<string, string> ByKind { get; } = new Dictionary<string, string>
    {
        ["plain"] = "Zoë 500 True Friday 00000000-0000-0000-0000-00000000002a 2020-02-29 tea,milk null 1.50 2021-03-04T05:06:07.0000000+02:00 "
            + "0,255 [Tea, 2],[Jam, 1] Card { Number = 4242 },Cash { Cents = 7 } 1000 zoe@example.com Oslo",
        ["exact"] = "3,2,1 [Seat { Row = 4, Letter = C }, anna] B,a True True 2x1,2,3,4,5,6 10000000000000000000000000 NaN d83d",
        ["shared"] = "anna,ben*,ben",
        ["fields"] = "77 3 one,two 500 carl True (2, kg) zed SALE Monday",
        ["untouched"] = "1 900 500 tea,milk",
    };
}
