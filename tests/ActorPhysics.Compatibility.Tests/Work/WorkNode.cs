using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>A single node of either host with the entities of <see cref="WorkContents"/>.</summary>
/// <param name="firstMeeting">A whole minute. The schedule is due in its first three seconds, every year.</param>
internal sealed class WorkNode(string host, string folder, DateTimeOffset firstMeeting) : IAsyncDisposable
{
    public const string Template = "template";
    public const string Standalone = "standalone";
    public const string Space = "entities";

    private readonly CardService _cards = new();
    private FeatureCluster? _standalone;
    private TemplateService? _template;

    /// <summary>An archive and the time to restore; null to open the data in the folder.</summary>
    public (string Archive, string Time)? Restore { get; init; }

    public EntityClient Entities => _standalone?.Entities ?? _template!.Entities;

    public ActorPhysicsClient Client => _standalone?.Client ?? _template!.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Client;

    public CardService Cards => _standalone?.Cards ?? _cards;

    /// <summary>Stops the node first if it runs.</summary>
    /// <param name="settings">Lines of the HOCON section <c>actorphysics</c>.</param>
    public async Task StartAsync(params string[] settings)
    {
        await DisposeAsync();
        Directory.CreateDirectory(folder);
        string hocon = $$"""
            actorphysics {
              config.auto-split = off
              snapshots.every-entries = null
              {{string.Join('\n', settings)}}
            }
            """;
        await (host == Template ? StartTemplateAsync(hocon) : StartStandaloneAsync(hocon));
    }

    public async Task<SpaceView> DescribeAsync()
    {
        SpaceView? space = null;
        await EntityContents.UntilAsync(async () => (space = await new ControlClient(Client).DescribeAsync(Space)) is not null);
        return space!;
    }

    public async ValueTask DisposeAsync()
    {
        await (_standalone?.DisposeAsync() ?? _template?.DisposeAsync() ?? ValueTask.CompletedTask);
        _standalone = null;
        _template = null;
    }

    private static (string Id, object Message) MeetingAt(DateTimeOffset time)
    {
        if (time.Second > 0)
        {
            Build.FailInWriter();
        }

        return ($"minutes-{time.Year}", new Note($"meeting {time.Second}"));
    }

    private async Task StartTemplateAsync(string hocon)
    {
        const string SmallFiles = "actorphysics.wal { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }";
        _template = await TemplateService.StartAsync(TemplateService.CreateBuilder(settings: [], Configure, $"{hocon}\n{SmallFiles}"));

        void Configure(ActorPhysicsOptions physics)
        {
            physics.DataDirectory = Path.Combine(folder, "node");
            physics.RestoreFrom = Restore?.Archive;
            physics.RestoreTo = Restore?.Time;
            physics.ConfigureMachines((machines, _) => Register(machines));
            physics.ConfigureEffects((effects, _) => _cards.AddTo(effects));
        }
    }

    private Task StartStandaloneAsync(string hocon)
    {
        if (Restore is var (archive, time))
        {
            hocon += $"\nactorphysics.cluster {{ restore-from = {Quoted.Hocon(archive)}, restore-to = \"{time}\" }}";
        }

        _standalone = new FeatureCluster(new FeatureSet("write-ahead", HasEntities: true), folder) { RegisterEntities = Register, Overrides = hocon };
        return _standalone.StartAsync();
    }

    private void Register(StateMachineRegistry machines)
    {
        string cron = $"0-2 {firstMeeting.Minute} {firstMeeting.Hour} {firstMeeting.Day} {firstMeeting.Month} *";
        machines.AddEntity<Member>(Member.TypeName);
        machines.AddEntity<Errand>(Errand.TypeName);
        machines.AddEntity<BonusRun>(BonusRun.TypeName);
        machines.AddEntity<Ballast>("ballast");
        machines.AddSchedule<Member>("meetings", cron, "UTC", MeetingAt, catchUp: true);
    }
}
