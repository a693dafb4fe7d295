using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Testing;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Cli.Tests;

public sealed class VerifyCommandTests : IDisposable
{
    private static readonly GroupId Group = new(1);
    private static readonly ReplicaId[] Replicas = [new(1), new(2), new(3)];
    private static readonly GroupConfiguration Founding = GroupConfiguration.Create(
        Group, new GroupIncarnation(7), ConfigEpoch.Founding, [.. Replicas.Select(id => new Member(id, new NodeId(id.Value), MemberRole.Voter))], QuorumSystem.Majority(Replicas), CrashRecovery.Instance);

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-verify #").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("write-ahead-3")]
    [InlineData("sqlite-3")]
    [InlineData("akka-3")]
    public async Task Released_data_is_consistent_and_stays_unchanged(string set)
    {
        Unpack(set);
        (string, DateTime)[] Files() => [.. Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Select(file => (file, File.GetLastWriteTimeUtc(file)))];
        (string, DateTime)[] before = Files();

        JsonNode group = (await VerifyAsync(0))["groups"]![0]!;
        Assert.Equal((3, 0), ((int)group["logs"]!, (int)group["contradicted"]!));
        Assert.True((int)group["consistent"]! > 0 && (int)group["snapshots"]! >= 3, group.ToString());
        Assert.Equal(before, Files());
    }

    [Theory]
    [InlineData("changed", "differs")]
    [InlineData("short", "acknowledged it")]
    [InlineData("flipped", "checksum")]
    [InlineData("minority", "no commit quorum")]
    public async Task Damage_is_named_by_its_coordinate_and_copy(string damage, string expected)
    {
        await WriteAsync(1, 60);
        await WriteAsync(2, damage == "short" ? 39 : 60, damage);
        await WriteAsync(3, 60);
        if (damage == "flipped")
        {
            Flip(Directory.GetFiles(Path.Combine(_folder, "n2"), "*.segment").Min()!, bytes => bytes.AsSpan().IndexOf("command 40 "u8));
        }

        JsonNode found = (await VerifyAsync(1))["contradictions"]!.AsArray().Single()!;
        Assert.Equal((1, 1, 40, Path.Combine(_folder, "n2")), ((int)found["group"]!, (int)found["leaderEpoch"]!, (int)found["index"]!, (string)found["source"]!));
        Assert.Contains(expected, (string)found["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lagging_follower_contradicts_nothing_and_leaves_later_commits_unverifiable()
    {
        await WriteAsync(1, 60);
        await WriteAsync(3, 20);
        JsonNode group = (await VerifyAsync(0))["groups"]![0]!;
        Assert.Equal((2 * 19, 40), ((int)group["consistent"]!, (int)group["unverifiable"]!));
    }

    [Fact]
    public async Task A_damaged_or_missing_snapshot_file_is_found()
    {
        Unpack("write-ahead-3");
        string[] snapshots = Directory.GetFiles(Path.Combine(_folder, "node-2", "snapshots"));
        Flip(snapshots[0], bytes => bytes.Length / 2);
        Assert.Contains("snapshot of r2 is damaged", (await VerifyAsync(1)).ToString(), StringComparison.Ordinal);
        Array.ForEach(snapshots, File.Delete);
        Assert.Contains("snapshot that replaces it is missing", (await VerifyAsync(1)).ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("DELETE FROM journal WHERE ordering = (SELECT ordering FROM journal WHERE manifest = 'append.1' ORDER BY ordering DESC LIMIT 1 OFFSET 1)", "journal of r2 is damaged")]
    [InlineData("DELETE FROM snapshot WHERE manifest = 'part.1'", "snapshot of r2 is damaged")]
    [InlineData("DELETE FROM journal", "journal is missing")]
    public async Task A_lost_row_of_an_Akka_database_is_found(string sql, string expected)
    {
        Unpack("akka-3");
        await using (var connection = new SqliteConnection($"{Quoted.DataSource(Path.Combine(_folder, "node-2.db"))};Pooling=false"))
        {
            await connection.OpenAsync();
            await using var command = new SqliteCommand(sql, connection);
            Assert.True(await command.ExecuteNonQueryAsync() > 0);
        }

        Assert.Contains(expected, (await VerifyAsync(1)).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_that_is_too_damaged_to_recognize_is_not_skipped()
    {
        Unpack("write-ahead-3");
        Directory.Delete(Path.Combine(_folder, "node-2", "journal"), recursive: true);
        await File.WriteAllTextAsync(Path.Combine(_folder, "node-4.db"), "");
        await File.WriteAllTextAsync(Path.Combine(_folder, "sunday.backup"), "overwritten");
        Assert.Equal("node-2 node-4.db sunday.backup", string.Join(' ', (await VerifyAsync(1))["contradictions"]!.AsArray().Select(found => Path.GetFileName((string)found!["source"]!))));
    }

    [UnixFact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_million_entries_are_read_within_a_heap_that_is_smaller_than_they_are()
    {
        await WriteAsync(1, 1_000_000, entriesPerCommit: 1000);
        CliResult result = await Cli.ShellAsync(_folder, "export DOTNET_GCHeapHardLimit=4000000; ap verify n1");
        Assert.True(result.ExitCode == 0 && result.Output.Contains("1000000 entries", StringComparison.Ordinal), result.ToString());
    }

    [Fact]
    public async Task An_empty_folder_and_a_running_node_are_refused()
    {
        Assert.Equal(2, (await Cli.RunAsync("verify", _folder)).ExitCode);
        using var journal = WriteAheadJournal.Open(_folder, Small);
        Assert.Contains("A running node", (await Cli.RunAsync("verify", _folder)).Errors, StringComparison.Ordinal);
    }

    private static WriteAheadJournalOptions Small => new() { SegmentBytes = 4 << 20, ReserveBytes = 1 << 20 };

    private static void Flip(string file, Func<byte[], int> offset)
    {
        byte[] bytes = File.ReadAllBytes(file);
        bytes[offset(bytes)] ^= 1;
        File.WriteAllBytes(file, bytes);
    }

    private void Unpack(string set) =>
        ZipFile.ExtractToDirectory(Checkout.Around(AppContext.BaseDirectory)!.PathOf($"tests/ActorPhysics.Compatibility.Tests/Releases/0.1.0/{set}.zip"), _folder);

    private async Task<JsonNode> VerifyAsync(int exitCode)
    {
        CliResult result = await Cli.RunAsync("verify", _folder, "--json");
        Assert.True(result.ExitCode == exitCode, result.ToString());
        return JsonNode.Parse(result.Output)!;
    }

    /// <summary>Writes a log whose commits replicas 1 and 2 acknowledged. The damage is at index 40.</summary>
    private async Task WriteAsync(ulong replica, int entries, string damage = "", int entriesPerCommit = 1)
    {
        static LogPosition At(int index) => new(new LeaderEpoch(1), new LogIndex((ulong)index));
        using var journal = WriteAheadJournal.Open(Path.Combine(_folder, $"n{replica}"), Small);
        var stream = new JournalStreamId(Group, new ReplicaId(replica));
        JournalSequence next = journal.Replay(stream).Next;
        List<HistoryEvent> batch = [new EntriesAppended([new ConfigurationEntry(At(1), Founding)])];
        for (int index = 2; index <= entries; index++)
        {
            string fault = index == 40 ? damage : "";
            batch.Add(new EntriesAppended([new CommandEntry(At(index), Encoding.UTF8.GetBytes($"command {index} ".PadRight(80, fault == "changed" ? '!' : '.')), 1, new LogTime(1))]));
            if (index % entriesPerCommit == 0)
            {
                LogIndex held = At(index).Index;
                batch.Add(new TrunkExtended(CommitEvidence.Gather(Founding, At(index), Replicas[0], [held, fault == "minority" ? default : held, default]), held));
                var append = new Append();
                journal.Append(stream, next, [.. batch.Select(record => new JournalRecord(HistoryEventCodec.Encode(record), guarded: false))], default, append);
                await append.Task;
                (next, batch) = (next.Plus((ulong)batch.Count), []);
            }
        }
    }

    private sealed class Append() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IJournalCallback
    {
        public void Durable(PersistTicket ticket) => SetResult();

        public void Failed(PersistTicket ticket, JournalFault fault) => SetException(new IOException(fault.Detail));
    }
}
