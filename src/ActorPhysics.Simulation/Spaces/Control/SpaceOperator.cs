using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Core;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.ControlPlane;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>
/// Asks the config group for one thing after the other, through the shipped client. What it was told is compared with what the trunk says at
/// that place.
/// </summary>
internal sealed class SpaceOperator(SpaceRun run, ConfigBook book, SeededRandom random)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(6);
    private readonly Queue<ConfigCommand> _waiting = new();
    private readonly List<(ConfigCommand Command, CommandPlace Place, ConfigResult Result)> _told = [];
    private readonly ClientProcess _process = new("the operator", run.Clients, run.Plan.World.Clients with { MisdirectedPercent = 0 }, random);
    private ConfigCommand? _current;

    public bool IsIdle => _current is null && _waiting.Count == 0;

    public ConfigCommand? Current => _current;

    /// <summary>How often the config group said yes.</summary>
    public int Granted { get; private set; }

    public void Ask(ConfigCommand command)
    {
        _waiting.Enqueue(command);
        if (_current is null)
        {
            _process.Watch(AskAllAsync());
        }
    }

    /// <summary>Waiting wishes are forgotten.</summary>
    public void Rest() => _waiting.Clear();

    /// <summary>What was answered is what the trunk says.</summary>
    public void Judge()
    {
        foreach ((ConfigCommand command, CommandPlace place, ConfigResult result) in _told)
        {
            if (book.ResultAt(place) is not { } decided || decided != result)
            {
                run.Find(SpaceRun.ConfigGroup)!.Observatory.Report(Symptom.WrongResult, InvariantNames.ExactlyOnce,
                    $"the operator was told that {command} led to {result} at {place}, where the trunk gives {book.ResultAt(place)?.ToString() ?? "no effect"}");
            }
        }
    }

    private async Task AskAllAsync()
    {
        while (_waiting.TryDequeue(out _current))
        {
            run.Trace?.Note($"-- an operator asks for {_current}");
            try
            {
                Reply<ReadOnlyMemory<byte>> reply = await _process.Client.WriteAsync(SpaceRun.ConfigGroup, ConfigCodec.Encode(_current), Deadline).ConfigureAwait(false);
                if (ConfigCodec.TryRead(reply.Result.Span, out ConfigResult? result, out _))
                {
                    _told.Add((_current, new CommandPlace(reply.Coordinate, reply.Ordinal), result));
                    Granted += result.Outcome == ConfigOutcome.Done ? 1 : 0;
                    run.Trace?.Note($"-- the operator hears {result}");
                }
            }
            catch (RequestException failure)
            {
                run.Trace?.Note($"-- the operator gives up: {failure.Message}");
            }
        }
    }
}
