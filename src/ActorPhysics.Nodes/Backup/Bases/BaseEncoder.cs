using System.IO.Hashing;
using ActorPhysics.Wire.Backup;
using BaseSection = ActorPhysics.Wire.Protos.BaseSection;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>Writes each group of a base, whole or as its difference from a full base, and notes where it lies.</summary>
/// <param name="full">Null if this base is a full one.</param>
internal sealed class BaseEncoder(StoredBase? full) : IBaseEncoder
{
    public uint Version => full is null ? BackupWriter.Version : BackupWriter.DifferentialVersion;

    public List<BaseSection> Sections { get; } = [];

    public async Task WriteAsync(BackupGroup group, IAsyncEnumerable<ReadOnlyMemory<byte>> state, BackupWriter writer)
    {
        var section = new BaseSection { Group = group.Id.Value, Offset = writer.WrittenBytes };
        var hash = new XxHash3();
        var source = new ByteSource(MeasureAsync(state, section, hash));
        section.HasRows = await StateRows.AreInAsync(source).ConfigureAwait(false);
        section.IsDifference = section.HasRows && full is not null && full.Has(group.Id);
        if (section.IsDifference)
        {
            var former = new ByteSource(full!.ReadStateAsync(group.Id));
            await new DifferenceWriter(writer).WriteAsync(source, former, hash.GetCurrentHashAsUInt64).ConfigureAwait(false);
        }
        else
        {
            await foreach (ReadOnlyMemory<byte> chunk in source.ReadToEndAsync().ConfigureAwait(false))
            {
                await writer.WriteChunkAsync(chunk).ConfigureAwait(false);
            }
        }

        await writer.WriteChunkAsync(default).ConfigureAwait(false);
        section.End = writer.WrittenBytes;
        Sections.Add(section);
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> MeasureAsync(
        IAsyncEnumerable<ReadOnlyMemory<byte>> state, BaseSection section, XxHash3 hash)
    {
        await foreach (ReadOnlyMemory<byte> chunk in state.ConfigureAwait(false))
        {
            section.StateBytes += chunk.Length;
            hash.Append(chunk.Span);
            yield return chunk;
        }
    }
}
