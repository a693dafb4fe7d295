using System.IO.Compression;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Bases;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Testing;
using static ActorPhysics.Compatibility.Tests.Work.WorkContents;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Finishes the work that the releases since 0.5.0 have begun. A note of the "reader" proves that its work was still pending.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedWorkTests : IDisposable
{
    private static readonly (string Wait, string End, string Note)[] Errands =
    [
        ("Calling", "Charged", "reader: paid 900 Friday CLUB"),
        ("Asking", "Vouched", "reader: sponsor vouches"),
        ("Sleeping", "Woken", "reader: woken"),
        ("Watching", "Approved", "reader: approved"),
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;
    private readonly ArchiveKey _key = new();

    public static IEnumerable<object[]> DataSets => Release.Combine([Release.Latest], Hosts);

    public static IEnumerable<object[]> AllDataSets => Release.Since("0.5.0", Hosts);

    [Theory]
    [MemberData(nameof(DataSets))]
    public async Task A_node_finishes_the_processes_the_job_the_schedule_and_the_split(string version, string host)
    {
        WorkManifest manifest = await ExtractAsync(version, host);
        await using var node = new WorkNode(host, _folder, EntitiesFor(manifest.FirstMeeting));

        await node.StartAsync(SlowSplits);
        Handoff split = Assert.Single((await node.DescribeAsync()).Handoffs);
        Assert.Equal((false, HandoffStage.Freezing), (split.IsMerge, split.Stage));
        await FinishWorkAsync(node, manifest, hasSplit: true);

        await node.StartAsync();
        await CheckShardsAsync(node, count: 3);
        await CheckResultsAsync(node.Entities, manifest, hasSplit: true);
    }

    [Theory]
    [MemberData(nameof(DataSets))]
    public async Task An_encrypted_archive_with_a_differential_base_restores_all_of_that(string version, string host)
    {
        WorkManifest manifest = await ExtractAsync(version, host);
        using IArchiveStore store = ArchiveStores.Open(TemplateService.ArchiveIn(_folder));
        var archive = new ArchiveObjects(store, CancellationToken.None) { Keys = BackupKeys.Load(_key.KeyFile) };
        StoredBase newest = await StoredBase.OpenAsync(archive, (await archive.ListBasesAsync())[^1]);
        Assert.Contains(newest.File.Sections, section => section.IsDifference);
        Assert.Equal((ArchiveKey.Name, ArchiveKey.Name), (newest.File.KeyName, newest.Full.File.KeyName));

        // A restore that cannot read the differential base falls back to the full one, with a warning.
        Assert.Empty(new ArchiveReader(archive).Find(time: null).Warnings);

        await RestoreAsync(host, manifest, "latest", async node =>
        {
            await CheckShardsAsync(node, count: 3);
            await FinishWorkAsync(node, manifest, hasSplit: true);
        });
    }

    [Theory]
    [MemberData(nameof(AllDataSets))]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_restore_of_an_earlier_time_repeats_the_later_erasure(string version, string host)
    {
        WorkManifest manifest = await ExtractAsync(version, host);

        await RestoreAsync(host, manifest, $"{manifest.BeforeLastErasure:O}", async node =>
        {
            await CheckShardsAsync(node, count: 2);
            await FinishWorkAsync(node, manifest, hasSplit: false);
        });
    }

    [Theory]
    [MemberData(nameof(AllDataSets))]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_node_continues_its_encrypted_archive(string version, string host)
    {
        WorkManifest manifest = await ExtractAsync(version, host);
        await using (var upgraded = new WorkNode(host, _folder, EntitiesFor(manifest.FirstMeeting)))
        {
            await upgraded.StartAsync(_key.ArchivingIn(_folder));
            await FinishWorkAsync(upgraded, manifest, hasSplit: true);
            await CheckShardsAsync(upgraded, count: 3);
            await WaitForArchiveAsync(upgraded, _folder);
        }

        await RestoreAsync(host, manifest, "latest", async node =>
        {
            await CheckResultsAsync(node.Entities, manifest, hasSplit: true);
            await CheckShardsAsync(node, count: 3);
            Assert.Empty(node.Cards.Keys);
        });
    }

    public void Dispose()
    {
        _key.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task FinishWorkAsync(WorkNode node, WorkManifest manifest, bool hasSplit)
    {
        EntityPage<ErrandState> waiting = await node.Entities.States<ErrandState>().Where(errand => errand.Step == "Watching").ReadAsync();
        Assert.False(Assert.Single(waiting.Items).Value.HasEnded);
        await node.Entities.Get<Errand>("Watching").AskAsync(new Approve());

        await CheckResultsAsync(node.Entities, manifest, hasSplit);

        // Under another key, the service would take a retry for a new charge.
        Assert.Equal(["gift", "visa"], manifest.CallKeys.Keys);
        Assert.Equal(manifest.CallKeys, new SortedDictionary<string, string>(node.Cards.Keys, StringComparer.Ordinal));
    }

    private static async Task CheckResultsAsync(EntityClient entities, WorkManifest manifest, bool hasSplit)
    {
        await CheckProcessesAsync(entities);
        await CheckJobAsync(entities, hasSplit);
        await CheckErasuresAsync(entities);
        Assert.Equal(
            ["writer: meeting 0", "reader: meeting 1", "reader: meeting 2"],
            await NotesOfAsync(entities, $"minutes-{manifest.FirstMeeting.Year}", count: 3));
    }

    private static async Task CheckProcessesAsync(EntityClient entities)
    {
        EntityStates<ErrandState> errands = entities.States<ErrandState>();
        foreach ((string wait, string end, string note) in Errands)
        {
            await EntityContents.UntilAsync(async () => (await errands.GetAsync(wait))!.HasEnded);
            List<EntityEvent<StepEntered>> timeline = await entities.Events<StepEntered>(Errand.TypeName).HistoryAsync(wait).ToListAsync();
            Assert.Equal([note], (await errands.GetAsync(wait))!.Notes);
            Assert.Equal([wait, end], timeline.Select(entered => entered.Value!.Step));
        }
    }

    private static async Task CheckJobAsync(EntityClient entities, bool hasSplit)
    {
        // A second start is refused, unless the release's key marks it as a repeat.
        await entities.Get<BonusRun>("spring").AskAsync(new StartJob<Note>(new Note("bonus"), PerSecond: Batch), "start-bonus");
        EntityStates<JobState> jobs = entities.States<JobState>(BonusRun.TypeName);
        await EntityContents.UntilAsync(async () => (await jobs.GetAsync("spring"))!.Status == JobStatus.Done);
        Assert.Equal(Players.Count, (await jobs.GetAsync("spring"))!.Sent);

        string[] duringSplit = hasSplit ? ["writer: split"] : [];
        foreach ((int index, string id) in Players.Index())
        {
            string[] expected = index < Batch ? ["writer: bonus", .. duringSplit] : [.. duringSplit, "reader: bonus"];
            Assert.Equal(expected, await NotesOfAsync(entities, id, expected.Length));
        }
    }

    private static async Task CheckErasuresAsync(EntityClient entities)
    {
        Assert.Equal(["reader: first-to-leave paid 900 Monday"], await NotesOfAsync(entities, "treasurer", count: 1));
        Assert.Empty((await entities.States<MemberState>().FindAsync(member => member.Club, "bridge")).Items);
        foreach (string id in Erased)
        {
            RequestException repeat = await Assert.ThrowsAnyAsync<RequestException>(
                () => entities.Get<Member>(id).AskAsync(new Note("personal"), "personal-note"));
            Assert.Contains("erased", repeat.Message, StringComparison.Ordinal);
            Assert.Null(await entities.States<MemberState>().GetAsync(id));
            Assert.True((await entities.Events<Note>(Member.TypeName).HistoryAsync(id).SingleAsync()).IsErasure);
        }
    }

    private static async Task CheckShardsAsync(WorkNode node, int count)
    {
        await EntityContents.UntilAsync(async () => (await node.DescribeAsync()).Handoffs.IsEmpty);
        Assert.Equal(count, (await node.DescribeAsync()).Map.Shards.Length);
        foreach (int[] numbers in Enumerable.Range(0, Ballast.Count).Chunk(20))
        {
            int[] lengths = await Task.WhenAll(numbers.Select(number => node.Entities.Get<Ballast>($"{number}").AskAsync(new Weigh())));
            Assert.All(lengths, length => Assert.Equal(Ballast.Length, length));
        }
    }

    private async Task RestoreAsync(string host, WorkManifest manifest, string time, Func<WorkNode, Task> check)
    {
        string folder = Path.Combine(_folder, "restored");
        await using var node = new WorkNode(host, folder, EntitiesFor(manifest.FirstMeeting))
        {
            Restore = (TemplateService.ArchiveIn(_folder), time),
        };
        await node.StartAsync(_key.ArchivingIn(folder));
        await RestoredCalls.ReleaseAsync(node.Client);
        await check(node);
    }

    private async Task<WorkManifest> ExtractAsync(string version, string host)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{NameOf(host)}.zip"), _folder);
        return JsonSerializer.Deserialize<WorkManifest>(await File.ReadAllTextAsync(Path.Combine(_folder, WorkManifest.FileName)))!;
    }
}
