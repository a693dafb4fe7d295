using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>A single node of either host.</summary>
internal sealed class WorkNode(string host, string folder, Action<StateMachineRegistry> register) : IAsyncDisposable
{
    public const string Template = "template";
    public const string Standalone = "standalone";
    public const string Space = "entities";

    private readonly CardService _cards = new();
    private readonly int _clientPort = LoopbackPorts.Find(1)[0];
    private FeatureCluster? _standalone;
    private TemplateService? _template;

    /// <summary>An archive and the time to restore; null to open the data in the folder.</summary>
    public (string Archive, string Time)? Restore { get; init; }

    /// <summary>Adds destinations beside <see cref="Cards"/>.</summary>
    public Action<EffectDeliverers>? AddEffects { get; init; }

    /// <summary>Where the command line reaches the node.</summary>
    public string ClientAddress => _standalone?.ContactPoints.Single() ?? $"127.0.0.1:{_clientPort}";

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

    private async Task StartTemplateAsync(string hocon)
    {
        const string SmallFiles = "actorphysics.wal { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }";
        _template = await TemplateService.StartAsync(TemplateService.CreateBuilder(settings: [], Configure, $"{hocon}\n{SmallFiles}"));

        void Configure(ActorPhysicsOptions physics)
        {
            physics.DataDirectory = Path.Combine(folder, "node");
            physics.RestoreFrom = Restore?.Archive;
            physics.RestoreTo = Restore?.Time;
            physics.ClientAddress = ClientAddress;
            physics.ConfigureMachines((machines, _) => register(machines));
            physics.ConfigureEffects((effects, _) => AddEffects?.Invoke(effects));
            physics.ConfigureEffects((effects, _) => _cards.AddTo(effects));
        }
    }

    private Task StartStandaloneAsync(string hocon)
    {
        if (Restore is var (archive, time))
        {
            hocon += $"\nactorphysics.cluster {{ restore-from = {Quoted.Hocon(archive)}, restore-to = \"{time}\" }}";
        }

        _standalone = new FeatureCluster(new FeatureSet("write-ahead", HasEntities: true), folder)
        {
            RegisterEntities = register,
            AddEffects = AddEffects,
            Overrides = hocon,
        };
        return _standalone.StartAsync();
    }
}
