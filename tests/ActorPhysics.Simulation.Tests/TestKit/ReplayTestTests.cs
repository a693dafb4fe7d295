using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Simulation.TestKit;
using static ActorPhysics.Simulation.Tests.TestKit.DeploymentTests;

namespace ActorPhysics.Simulation.Tests.TestKit;

public sealed class ReplayTestTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-recordings-").FullName;

    private string First => Path.Combine(_folder, "1.jsonl");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_versioned_change_replays_the_recordings_of_both_versions()
    {
        TestOf(() => new Wallets()).Drawing((random, _, _) => new Pay("anna", random.Between(-40, 40))).Record(First);
        TestOf(() => new WalletsWithFee()).Version(2).Record(Path.Combine(_folder, "2.jsonl"));

        Assert.InRange(ReplayTest.Run(() => new WalletsWithFee(), _folder), 150, 200);
        Assert.Contains("2.jsonl", Assert.Throws<InvalidOperationException>(() => ReplayTest.Run(() => new Wallets(), _folder)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_first_command_with_another_result_is_named()
    {
        TestOf(() => new Wallets()).Drawing((_, _, number) => new Pay("anna", number == 7 ? -5 : 10)).Record(First);

        string message = Assert.Throws<InvalidOperationException>(() => ReplayTest.Run(() => new WalletsWithFee(feeFrom: 1), First)).Message;

        Assert.Contains("""the Pay {"owner":"anna","cents":-5} under version 1 in entry 7 gives {"isDone":true,"cents":54}""", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, false, null)]
    [InlineData(false, false, "to 'payments'")]
    [InlineData(true, true, "The recorded snapshot does not restore")]
    public void A_new_member_of_a_result_is_no_difference_but_effects_and_snapshots_count(bool emits, bool capturesPairs, string? finding)
    {
        SimulationTest.Of(() => new FirstWallets(emits, capturesPairs)).Drawing((random, _, _) => new FirstPay("anna", random.Between(-40, 50))).Record(First);

        string? message = Record.Exception(() => ReplayTest.Run(() => new Wallets(), First))?.Message;

        Assert.True(finding is null ? message is null : message?.Contains(finding, StringComparison.Ordinal), message);
    }

    [Fact]
    public void A_new_key_of_a_dictionary_is_a_difference()
    {
        SimulationTest.Of(() => new Lister(["a"])).Drawing((_, _, _) => new Add("a", 1)).Record(First);

        Assert.Equal(100, ReplayTest.Run(() => new Lister(["a"]), First));
        Assert.Throws<InvalidOperationException>(() => ReplayTest.Run(() => new Lister(["a", "b"]), First));
    }

    [Fact]
    public void A_command_that_is_no_longer_read_fails()
    {
        TestOf(() => new Wallets()).Record(First);

        Assert.Contains("cannot read the Pay", Assert.Throws<InvalidOperationException>(() => ReplayTest.Run(() => new Tally(), First)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_missing_or_damaged_recording_does_not_pass()
    {
        Assert.Throws<FileNotFoundException>(() => ReplayTest.Run(() => new Wallets(), First));
        Assert.Throws<FileNotFoundException>(() => ReplayTest.Run(() => new Wallets(), _folder));
        TestOf(() => new Wallets()).Record(First);
        File.WriteAllLines(First, File.ReadAllLines(First)[..^1]);
        Assert.Throws<InvalidDataException>(() => ReplayTest.Run(() => new Wallets(), First));
        File.WriteAllText(First, "");
        Assert.Throws<InvalidDataException>(() => ReplayTest.Run(() => new Wallets(), First));
    }

    [Fact]
    public void A_recording_is_never_overwritten_and_its_version_is_never_guessed()
    {
        Assert.Throws<InvalidOperationException>(() => TestOf(() => new WalletsWithFee()).Record(First));
        TestOf(() => new Wallets()).Record(First);
        Assert.Throws<IOException>(() => TestOf(() => new Wallets()).Record(First));
    }

    private sealed record Listing(ImmutableSortedDictionary<string, int> Amounts);

    private sealed class Lister(string[] keys) : StateMachine<Add, Listing>
    {
        public override Listing Apply(in ApplyContext context, Add command) => new(keys.ToImmutableSortedDictionary(key => key, _ => command.Amount, StringComparer.Ordinal));

        public override IStateCapture Capture() => StateCapture.Json(0);

        public override void Restore(Stream snapshot) => StateCapture.ReadJson<int>(snapshot);
    }
}
