using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>Reads every shard of a restored cluster through the shipped client, and then replaces each value at the group that owns its key.</summary>
/// <param name="streams">The streams to fence, which tells where they end.</param>
internal sealed class RestoreReader(SpaceRun run, IEnumerable<string> streams)
{
    private const string NewValue = "restored";
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The values by key and the last sequence numbers by stream, before the writes.</summary>
    public Dictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    public List<(string Invariant, string Detail)> Faults { get; } = [];

    /// <summary>Whether <see cref="Values"/> is complete.</summary>
    public bool HasScanned { get; private set; }

    /// <summary>The last failure of a request, for people.</summary>
    public string Trouble { get; private set; } = "";

    public async Task ReadAndWriteAsync(ClientProcess process)
    {
        // If the backup is older than a space, the settings create it.
        foreach (SpaceSettings space in run.Transactions?.Spaces.Prepend(run.SpaceSettings) ?? [run.SpaceSettings])
        {
            await ScanAsync(process, new SpaceClient(process.Client, space.Name), space.Sharding).ConfigureAwait(false);
        }

        foreach (string stream in streams)
        {
            StreamInfo fence = await RepeatAsync(process, () => new StreamClient(process.Client, StreamWorkload.SecondSpace).FenceAsync(stream)).ConfigureAwait(false);
            Values.Add(stream, fence.LastSequence.ToString(CultureInfo.InvariantCulture));
        }

        HasScanned = true;
        IEnumerable<(string Space, string Key)> keys = KeyValueWorkload.Sharded.Keys.Select(key => (SpaceRun.SpaceName, key))
            .Concat(run.Transactions is null ? [] : [.. SpaceTransactions.Lists, .. SpaceTransactions.Accounts]);
        await Task.WhenAll(keys.Select(key => ReplaceAsync(process, new SpaceClient(process.Client, key.Space), key.Key))).ConfigureAwait(false);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private async Task ScanAsync(ClientProcess process, SpaceClient space, ShardingKind kind)
    {
        foreach (ShardAnswer shard in await RepeatAsync(process, () => space.ReadShardsAsync(KeyRange.All, KvQueries.Range())).ConfigureAwait(false))
        {
            // A shard that has grown meanwhile answers for more than it was asked.
            foreach (KvItem item in KvResult.Read(shard.Reply.Result.Span)!.Items)
            {
                KeyPoint point = KeyPoint.Of(kind, SpaceKey.OfText(item.Key));
                if (!shard.Shard.Range.Contains(point) || (shard.Range.Contains(point) && !Values.TryAdd(item.Key, Encoding.UTF8.GetString(item.Value.Span))))
                {
                    Faults.Add((InvariantNames.KeyOwnership, $"{shard.Shard.Group} holds '{item.Key}', which belongs to another group"));
                }
            }
        }
    }

    private async Task ReplaceAsync(ClientProcess process, SpaceClient space, string key)
    {
        byte[] command = Values.TryGetValue(key, out string? scanned) ? KvCommands.CompareAndSet(key, Bytes(scanned), Bytes(NewValue)) : KvCommands.CompareAbsentAndSet(key, Bytes(NewValue));
        await RepeatAsync(process, () => space.WriteAsync(Bytes(key), command).AsTask()).ConfigureAwait(false);
        Reply<ReadOnlyMemory<byte>> reply = await RepeatAsync(process, () => space.ReadAsync(Bytes(key), KvQueries.Get(key)).AsTask()).ConfigureAwait(false);
        if (Encoding.UTF8.GetString(KvResult.Read(reply.Result.Span)!.Value.GetValueOrDefault().Span) is not NewValue and var found)
        {
            Faults.Add((InvariantNames.KeyOwnership, $"a scan shows '{key}' as '{scanned}', and after a write that expects this it is '{found}'"));
        }
    }

    private async Task<T> RepeatAsync<T>(ClientProcess process, Func<Task<T>> request)
    {
        while (true)
        {
            try
            {
                return await request().ConfigureAwait(false);
            }
            catch (RequestException failure)
            {
                Trouble = failure.Message;
            }

            await Task.Delay(RetryPause, process.Client.Options.Clock).ConfigureAwait(false);
        }
    }
}
