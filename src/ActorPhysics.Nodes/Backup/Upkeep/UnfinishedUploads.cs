using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Backup.Upkeep;

/// <summary>A folder of parts that no base and no point names. Its upload has failed, or is still under way.</summary>
/// <param name="Number">Of the point that it is for, or after which its base began.</param>
internal sealed record UnfinishedUpload(string Folder, ulong Number, string[] Parts);

/// <summary>Finds unfinished uploads. It remembers the finished ones, so that it reads each point once.</summary>
internal sealed class UnfinishedUploads(ArchiveObjects archive)
{
    private readonly HashSet<string> _finished = new(StringComparer.Ordinal);

    /// <param name="from">The lowest number of a folder to look at.</param>
    public async Task<List<UnfinishedUpload>> FindAsync(ulong from)
    {
        ILookup<string, string> folders = (await archive.ListAsync(ArchiveNames.Parts).ConfigureAwait(false))
            .Where(name => ArchiveNames.PointOf(name) >= from)
            .ToLookup(name => name[..(name.LastIndexOf('/') + 1)], StringComparer.Ordinal);
        _finished.RemoveWhere(folder => !folders.Contains(folder));

        List<UnfinishedUpload> found = [];
        List<BaseName> bases = await archive.ListStoredBasesAsync().ConfigureAwait(false);
        foreach (IGrouping<string, string> folder in folders.Where(folder => !_finished.Contains(folder.Key)))
        {
            ulong number = ArchiveNames.PointOf(folder.First())!.Value;
            try
            {
                byte[]? point = await archive.FindAsync(ArchiveNames.Point(number)).ConfigureAwait(false);
                if ((point is not null && Protos.ArchivePoint.Parser.ParseFrom(point).Logs.Folder == folder.Key)
                    || await IsOfBaseAsync(folder.Key, bases.Where(name => name.After == number)).ConfigureAwait(false))
                {
                    _finished.Add(folder.Key);
                }
                else if (point is not null || !await archive.HasPointAsync(number + 1).ConfigureAwait(false))
                {
                    // Otherwise the point is lost, and its parts are needed once it is put back.
                    found.Add(new UnfinishedUpload(folder.Key, number, [.. folder]));
                }
            }
            catch (Exception fault) when (fault is InvalidDataException or MissingKeyException)
            {
                // The object may name the folder, and somebody may have a whole copy of it, or its key.
                _finished.Add(folder.Key);
            }
        }

        return found;
    }

    private async Task<bool> IsOfBaseAsync(string folder, IEnumerable<BaseName> bases) =>
        (await Task.WhenAll(bases.Select(archive.ReadBaseAsync)).ConfigureAwait(false)).Any(file => file.Folder == folder);
}
