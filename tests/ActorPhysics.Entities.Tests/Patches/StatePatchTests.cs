using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests.Patches;

public sealed class StatePatchTests
{
    private static readonly List<string> Lines = [.. Enumerable.Range(0, 500).Select(LineOf)];

    [Theory]
    [InlineData("one number", 60)]
    [InlineData("a line at the front", 200)]
    [InlineData("a line at the end", 200)]
    [InlineData("a hundred lines fewer", 60)]
    [InlineData("three lines far apart", 120)]
    public void A_patch_follows_the_size_of_the_change(string change, int maxBytes)
    {
        List<string> changed = change switch
        {
            "one number" => [.. Lines.Select((line, i) => i == 250 ? line.Replace("1999", "2000", StringComparison.Ordinal) : line)],
            "a line at the front" => [LineOf(-1), .. Lines],
            "a line at the end" => [.. Lines, LineOf(-1)],
            "a hundred lines fewer" => [.. Lines.Take(200), .. Lines.Skip(300)],
            _ => [.. Lines.Select((line, i) => i % 200 == 50 ? line.Replace("1999", "19999", StringComparison.Ordinal) : line)],
        };
        (byte[] before, byte[] after) = (OrderOf(9, Lines), OrderOf(10, changed));

        byte[] patch = Diff(before, after)!;

        Assert.InRange(patch.Length, 1, maxBytes);
        Assert.Equal(after, StatePatch.TryApply(before, patch)?.ToArray());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Random_edits_are_applied_and_undone()
    {
        var random = new Random(1);
        int patched = 0;
        for (int round = 0; round < 5000; round++)
        {
            byte[] before = random.GetItems("ab{}"u8[..random.Next(1, 5)], random.Next(1, 3000));
            List<byte> after = [.. before];
            for (int edits = random.Next(5); edits > 0; edits--)
            {
                int at = random.Next(after.Count);
                after.RemoveRange(at, random.Next(Math.Min(100, after.Count - at)));
                after.InsertRange(at, random.GetItems("abc"u8, random.Next(100)));
            }

            if (Diff(before, [.. after]) is { } patch)
            {
                patched++;
                Assert.Equal(after, StatePatch.TryApply(before, patch)?.ToArray());
                Assert.Equal(before, StatePatch.TryApply([.. after], StatePatch.Invert(before, patch))?.ToArray());
            }
        }

        Assert.InRange(patched, 3000, 5000);
    }

    [Fact]
    public void A_patch_that_is_damaged_or_meets_other_bytes_gives_nothing()
    {
        (byte[] before, byte[] after) = (OrderOf(9, Lines), OrderOf(10, [.. Lines, LineOf(-1)]));
        byte[] patch = Diff(before, after)!;

        Assert.Null(StatePatch.TryApply(OrderOf(9, [.. Lines.AsEnumerable().Reverse()]), patch));
        Assert.Null(Diff(before, OrderOf(9, [.. Enumerable.Range(1000, 500).Select(LineOf)])));
        for (int i = 0; i < patch.Length; i++)
        {
            Assert.Null(StatePatch.TryApply(before, patch.AsSpan(0, i)));
            Assert.Null(StatePatch.TryApply(before, [.. patch[..i], (byte)(patch[i] ^ 0x80), .. patch[(i + 1)..]]));
        }
    }

    private static byte[]? Diff(byte[] before, byte[] after) => StatePatch.TryCreate(before, after, after.Length / 2);

    private static string LineOf(int number)
    {
        var product = new Guid(new Random(number + 1_000_000).GetItems<byte>([.. Enumerable.Range(0, 256).Select(each => (byte)each)], 16));
        return $$"""{"product":"{{product}}","name":"Article {{number}}","quantity":0,"cents":1999}""";
    }

    private static byte[] OrderOf(int changes, List<string> lines) =>
        Encoding.UTF8.GetBytes($$"""{"changes":{{changes}},"lines":[{{string.Join(',', lines)}}]}""");
}
