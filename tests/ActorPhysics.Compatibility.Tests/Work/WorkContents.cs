using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client.Control;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>What only the writer knows of a data set.</summary>
/// <param name="BeforeLastErasure">A time after the differential base, and before the last erasure and the split.</param>
/// <param name="CallKeys">The idempotency keys that the release has sent, by card.</param>
internal sealed record WorkManifest(DateTimeOffset FirstMeeting, DateTimeOffset BeforeLastErasure, SortedDictionary<string, string> CallKeys)
{
    public const string FileName = "work.json";
}

/// <summary>What a data set of unfinished work holds.</summary>
internal static class WorkContents
{
    public const string SlowSplits = "handoffs.max-bytes-per-second = 64 KiB";

    /// <summary>How many members get the job's message at a time.</summary>
    public const int Batch = 8;

    public static IReadOnlyList<string> Hosts { get; } = [WorkNode.Template, WorkNode.Standalone];

    public static IReadOnlyList<string> Players { get; } = [.. Enumerable.Range(0, 20).Select(number => $"player-{number:00}")];

    public static IReadOnlyList<string> Erased { get; } = ["first-to-leave", "last-to-leave"];

    public static string NameOf(string host) => $"{host}-work";

    /// <param name="firstMeeting">A whole minute. The schedule is due in its first three seconds, every year.</param>
    public static Action<StateMachineRegistry> EntitiesFor(DateTimeOffset firstMeeting) => machines =>
    {
        string cron = $"0-2 {firstMeeting.Minute} {firstMeeting.Hour} {firstMeeting.Day} {firstMeeting.Month} *";
        machines.AddEntity<Member>(Member.TypeName);
        machines.AddEntity<Errand>(Errand.TypeName);
        machines.AddEntity<BonusRun>(BonusRun.TypeName);
        machines.AddEntity<Ballast>("ballast");
        machines.AddSchedule<Member>("meetings", cron, "UTC", MeetingAt, catchUp: true);
    };

    public static async Task WriteAsync(string host, string folder)
    {
        Office.IsClosed = true;
        var firstMeeting = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.AddSeconds(90).ToUnixTimeSeconds() / 60 * 60);
        using var key = new ArchiveKey();
        await using var node = new WorkNode(host, folder, EntitiesFor(firstMeeting));
        await node.StartAsync();
        await FillAsync(node);

        // The work begins after the full base, so a restore finds it only in the differential one.
        await node.StartAsync(key.ArchivingIn(folder));
        await WaitForBasesAsync(folder, 1);
        await BeginWorkAsync(node);
        await NotesOfAsync(node.Entities, $"minutes-{firstMeeting.Year}", count: 1);
        var callKeys = new SortedDictionary<string, string>(node.Cards.Keys, StringComparer.Ordinal);
        await node.StartAsync(key.ArchivingIn(folder), "archive.base-interval = 5 s");
        await WaitForBasesAsync(folder, 2);

        await node.StartAsync(key.ArchivingIn(folder), SlowSplits, "snapshots.every-entries = 10");
        await WaitForArchiveAsync(node, folder);
        var manifest = new WorkManifest(firstMeeting, BeforeLastErasure: DateTimeOffset.UtcNow, callKeys);
        await node.Entities.Get<Member>(Erased[1]).AskAsync(new Leave());
        await BeginSplitAsync(node);
        await WaitForArchiveAsync(node, folder);
        await File.WriteAllTextAsync(Path.Combine(folder, WorkManifest.FileName), JsonSerializer.Serialize(manifest));
    }

    /// <summary>Waits until a member has so many notes.</summary>
    public static async Task<List<string>> NotesOfAsync(EntityClient entities, string id, int count)
    {
        EntityStates<MemberState> members = entities.States<MemberState>();
        await EntityContents.UntilAsync(async () => (await members.GetAsync(id))?.Notes.Count >= count);
        return (await members.GetAsync(id))!.Notes;
    }

    public static Task WaitForArchiveAsync(WorkNode node, string folder) =>
        TemplateService.WaitForArchiveAsync(folder, () => node.Entities.Get<Member>("traveller").AskAsync(new Note("passing")));

    private static (string Id, object Message) MeetingAt(DateTimeOffset time)
    {
        if (time.Second > 0)
        {
            Build.FailInWriter();
        }

        return ($"minutes-{time.Year}", new Note($"meeting {time.Second}"));
    }

    private static Task WaitForBasesAsync(string folder, int count)
    {
        string bases = Path.Combine(TemplateService.ArchiveIn(folder), "bases");
        return EntityContents.UntilAsync(() => Task.FromResult(Directory.Exists(bases) && Directory.GetFiles(bases).Length >= count));
    }

    private static async Task FillAsync(WorkNode node)
    {
        foreach (string id in Players)
        {
            await node.Entities.Get<Member>(id).AskAsync(new Enrol("chess"));
        }

        foreach (string id in Erased)
        {
            await node.Entities.Get<Member>(id).AskAsync(new Enrol("bridge"));
            await node.Entities.Get<Member>(id).AskAsync(new Note("personal"), "personal-note");
        }

        // The template begins with more shards, which would be too small to keep a split busy.
        await new ControlClient(node.Client).MergeIntoAsync(WorkNode.Space, 2, timeout: FeatureCluster.Timeout);
        for (int number = 0; number < Ballast.Count; number++)
        {
            await node.Entities.Get<Ballast>($"{number}").AskAsync(new Fill());
        }
    }

    private static async Task BeginWorkAsync(WorkNode node)
    {
        EntityClient entities = node.Entities;
        await Task.WhenAll(Errand.Ids.Select(id => entities.Get<Errand>(id).AskAsync(new Begin())));
        await entities.Get<BonusRun>("spring").AskAsync(new StartJob<Note>(new Note("bonus"), PerSecond: Batch), "start-bonus");
        await Task.WhenAll(Players.Take(Batch).Select(id => NotesOfAsync(entities, id, count: 1)));
        await entities.Get<Member>(Erased[0]).AskAsync(new Pay("gift"));
        await EntityContents.UntilAsync(() => Task.FromResult(node.Cards.Keys.Count == 2));
        await entities.Get<Member>(Erased[0]).AskAsync(new Leave());
    }

    /// <summary>Leaves the new shard with a part of its rows, and the old one with changes that are yet to be copied.</summary>
    private static async Task BeginSplitAsync(WorkNode node)
    {
        using var stop = new CancellationTokenSource();
        Task splitting = new ControlClient(node.Client).SplitIntoAsync(WorkNode.Space, 3, timeout: FeatureCluster.Timeout, cancellation: stop.Token);
        await EntityContents.UntilAsync(() => HasCopiedRowsAsync(node));
        await stop.CancelAsync();
        await splitting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (string id in Players)
        {
            await node.Entities.Get<Member>(id).AskAsync(new Note("split"), cancellation: CancellationToken.None);
        }
    }

    private static async Task<bool> HasCopiedRowsAsync(WorkNode node) =>
        await node.DescribeAsync() is { Handoffs: [var split] }
        && (await node.Client.StatusAsync()).SelectMany(report => report.Status?.Groups ?? [])
            .Any(group => group.Group == split.Taker && group.StateBytes > Ballast.Length);
}
