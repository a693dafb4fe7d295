using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using Akka.Configuration;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class WalSpecs
{
    private const string Settings = """
        actorphysics {
          persistence.journal = "actorphysics.wal"
          wal { segment-bytes = 8 MiB, disk-reserve-bytes = 0 }
          snapshots.every-entries = 5
        }

        """;

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_node_recovers_from_its_log_and_refuses_a_twin_another_folder_and_damage()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, Settings);
        string folder = cluster.DatabaseOf(1) + "-log";
        Assert.Contains("in use", (await Assert.ThrowsAsync<JournalUnfitException>(() => cluster.StartDuplicateAsync(1))).Message, StringComparison.Ordinal);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        for (int i = 0; i < 30; i++)
        {
            await counter.ApplyAsync(new Add(2));
        }

        await RestartAsync();
        Assert.Equal(new Total(61, 31), (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1))).Result);

        cluster.Edit = "actorphysics.wal.dir = elsewhere";
        Assert.Contains("Move the folder there", (await Assert.ThrowsAsync<PhysicsConfigurationException>(RestartAsync)).Message, StringComparison.Ordinal);

        cluster.Edit = "";
        string segment = Directory.GetFiles(Path.Combine(folder, "events"), "*1.segment").Single();
        byte[] bytes = await File.ReadAllBytesAsync(segment);
        byte[] intact = [.. bytes];
        bytes.AsSpan(4096, 16 * 4096).Fill(0x55);
        await File.WriteAllBytesAsync(segment, bytes);
        Assert.Contains("has lost events", (await Assert.ThrowsAsync<JournalUnfitException>(RestartAsync)).Message, StringComparison.Ordinal);

        // The refusal has written nothing, so a good copy of the file mends the log.
        await File.WriteAllBytesAsync(segment, intact);
        await RestartAsync();
        Assert.Equal(new Total(62, 32), (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1))).Result);

        async Task RestartAsync()
        {
            await cluster.KillAsync(1);
            await cluster.StartNodeAsync(1);
        }
    }

    [Fact]
    public void The_typed_options_select_the_log()
    {
        Config config = TypedOptions.Over(new ActorPhysicsOptions { Journal = PhysicsJournalKind.Wal, WalDirectory = "log" }, Config.Empty);
        Assert.Equal(("actorphysics.wal", Path.GetFullPath("log")), (PhysicsSettings.Read(config).Journal, Wal.WalSettings.FolderOf(config)));
    }

    [Theory]
    [InlineData("wal.segment-bytes = 1 MiB")]
    [InlineData("wal.repair-timeout = soon")]
    [InlineData("wal.disk-reserve-bytes = much")]
    [InlineData("persistence.snapshots = mine")]
    public void A_setting_that_cannot_work_is_named(string setting) => Assert.Contains(
        setting.Split(' ')[0], Assert.Throws<PhysicsConfigurationException>(() => PhysicsSettings.Read($"{Settings}actorphysics.{setting}")).Message, StringComparison.Ordinal);
}
