using System.Collections.Immutable;
using System.Diagnostics;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Samples.Banking;

/// <summary>Something that was done to a vault.</summary>
/// <param name="At">A time stamp of <see cref="Stopwatch"/>.</param>
internal sealed record Incident(NodeId Vault, string Trouble, long At);

/// <summary>
/// Does one thing after another to the vault that leads most, while money moves. The next one waits until the last is healed, however long that takes: two of three vaults must be well for anybody
/// to be served.
/// </summary>
internal sealed class Chaos(IBankHost bank)
{
    private static readonly TimeSpan PeaceTime = TimeSpan.FromSeconds(2.5);
    private static readonly TimeSpan TroubleTime = TimeSpan.FromSeconds(2.5);

    public List<Incident> Incidents { get; } = [];

    public async Task RunAsync(Func<bool> isOver, Action<string> tell)
    {
        ImmutableArray<Trouble> troubles = bank.Troubles;
        while (!isOver())
        {
            tell("all is well");
            await Task.Delay(PeaceTime);
            NodeId vault = await bank.WaitUntilWellAsync();
            if (Incidents.Count > 0 && isOver())
            {
                break;
            }

            Trouble trouble = troubles[Incidents.Count % troubles.Length];
            Incidents.Add(new Incident(vault, trouble.Name, Stopwatch.GetTimestamp()));
            tell($"vault-{vault.Value} is {trouble.Name}");
            await trouble.BeginAsync(vault);
            await Task.Delay(TroubleTime);
            tell($"vault-{vault.Value} recovers");
            await trouble.EndAsync(vault);
        }
    }
}
