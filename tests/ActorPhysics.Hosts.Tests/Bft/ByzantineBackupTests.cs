using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Hosts.Tests.Bft;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ByzantineBackupTests : IDisposable
{
    private static readonly GroupId Signed = new(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-backup-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_group_without_its_first_leader_is_restored_under_new_keys_and_then_needs_no_backup(Host host)
    {
        LogIndex written = await BackUpAsync(host);
        BackupFile.Restore(PathOf("backup"), PathOf("restored"));
        string[] settings = [.. await File.ReadAllLinesAsync(BackupFile.SettingsIn(PathOf("restored"))!), "actorphysics.group-defaults.members = [1, 2, 3, 4]"];
        TestKeys keys = await TestKeys.CreateAsync(PathOf("new-keys"), settings.Single(line => line.Contains("cluster.id", StringComparison.Ordinal)).Split('"')[1]);
        string without = string.Join('\n', settings.Where(line => !line.Contains("restore-from", StringComparison.Ordinal)));

        // The fourth member has no backup, and must fetch the state.
        await using HostCluster cluster = await new HostCluster(host, nodes: 4) { Overrides = node => keys.SettingsOf(node) + (node == 4 ? without : string.Join('\n', settings)) }.StartAsync();
        await using ActorPhysicsClient client = await keys.ConnectAsync(cluster.AddressOf(2));
        var kv = new KvClient(client, Signed);
        Assert.True((await kv.AddAsync("n", 1)).Coordinate.Index > written);

        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2), cluster.KillAsync(3));
        cluster.Overrides = node => keys.SettingsOf(node) + without;
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        Assert.Equal("42"u8.ToArray(), (await kv.GetAsync("n")).Result.Value!.Value.ToArray());
        Assert.Equal(300_000, (await kv.GetAsync("large")).Result.Value!.Value.Length);
    }

    [Fact]
    public async Task One_member_cannot_vouch_for_a_state()
    {
        TestKeys keys = await TestKeys.CreateAsync(PathOf("keys"), "signed");
        BftGroup group = GroupKeys.Load(keys.PublicKeys).Rules;
        BftVote VoteOf(ulong member, byte state) =>
            group.Sign(BackupAttestation.StatementOf(cut: 7, [state]), new NodeId(member),
                SigningKey.Load(keys.KeyOf($"n{member}")));
        (BftVote lie, BftVote truth) = (VoteOf(1, state: 0), VoteOf(2, state: 1));

        Assert.Null(ByzantineExport.AgreedBy(group, cut: 7, [lie, lie, lie with { Author = new NodeId(3) }, truth]));
        Assert.Null(ByzantineExport.AgreedBy(group, cut: 8, [truth, VoteOf(3, state: 1)]));
        Assert.Equal(truth.Statement, ByzantineExport.AgreedBy(group, cut: 7, [lie, truth, VoteOf(3, state: 1)]));
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private async Task<LogIndex> BackUpAsync(Host host)
    {
        TestKeys keys = await TestKeys.CreateAsync(PathOf("keys"), "signed");
        await using HostCluster old = await new HostCluster(host, nodes: 4)
        {
            Overrides = node => keys.SettingsOf(node) + $"actorphysics {{ cluster.id = signed, config.group = 0, groups = [{TestKeys.Group}] }}",
        }.StartAsync();
        await using ActorPhysicsClient client = await keys.ConnectAsync(old.AddressOf(2));
        await new KvClient(client, Signed).PutAsync("large", new byte[300_000]);
        await old.KillAsync(1);
        LogIndex written = (await new KvClient(client, Signed).AddAsync("n", 41)).Coordinate.Index;
        await BackupFile.SaveAsync(PathOf("backup"), output => new BackupClient(client).WriteAsync(output));
        return written;
    }
}
