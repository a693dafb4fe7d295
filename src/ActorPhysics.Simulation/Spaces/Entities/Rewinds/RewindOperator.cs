using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

/// <summary>Exports, imports and releases through the code of the shipped commands.</summary>
internal sealed class RewindOperator(Action<string> note)
{
    private static readonly string[] Types = [Purse.Name, Courier.Name, Guest.Name];

    /// <summary>All entities but the onlooker.</summary>
    public static string Export(byte[] backup) => TestAccess.Export(backup, Types);

    /// <summary>Returns whether the put-back has ended. It may have left out erased entities.</summary>
    public async Task<bool> ImportAsync(ActorPhysicsClient client, string lines)
    {
        using var file = new MemoryStream(Encoding.UTF8.GetBytes(lines));
        using var output = new StringWriter();
        try
        {
            await TestAccess.PutBackAsync(client, file, Types, output).ConfigureAwait(false);
        }
        catch (RequestException fault)
        {
            await output.WriteLineAsync(fault.Message, CancellationToken.None).ConfigureAwait(false);
        }

        note($"the import says: {output}");
        return output.ToString().Contains("waiting release", StringComparison.Ordinal);
    }

    /// <summary>Releases some items alone before all the others, and returns how many were waiting.</summary>
    public async Task<int> ReleaseAsync(ActorPhysicsClient client, SeededRandom random)
    {
        var rewinds = new RewindClient(client);
        WaitingList list = await rewinds.ReadAsync().ConfigureAwait(false);
        note($"the operator releases {list.Calls.Count} items");
        await rewinds.ReleaseAsync(list.Calls.Where(_ => random.OneIn(3))).ConfigureAwait(false);
        if (random.OneIn(2))
        {
            await rewinds.ReleaseAllAsync(Levy.Destination).ConfigureAwait(false);
        }

        await rewinds.ReleaseAllAsync().ConfigureAwait(false);
        return list.Calls.Count;
    }
}
