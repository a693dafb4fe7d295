using ActorPhysics.Core.Boundaries;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>
/// Makes a snapshot of the replica's own checkpoint, or of the bytes of a <see cref="CheckpointReader"/>. Files that an interrupted transfer left are not
/// needed again: <see cref="LengthBytes"/> jumps over them, and the sender goes on from there.
/// </summary>
internal sealed class CheckpointWriter(CheckpointStore store, SnapshotName name, ISnapshotWriter manifestWriter) : ISnapshotWriter
{
    // A file gets its own name only after its fsync has succeeded.
    private const string PartFile = ".part";

    private byte[] _manifest = new byte[CheckpointManifest.HeadBytes];
    private Checkpoint? _checkpoint;
    private int _nextFile;
    private Stream? _part;

    public SnapshotName Name { get; } = name;

    public long LengthBytes { get; private set; }

    private bool HasAllFiles => _nextFile == _checkpoint?.Manifest.Files.Length;

    public void Adopt(Checkpoint checkpoint)
    {
        (_checkpoint, _manifest, _nextFile) = (checkpoint, checkpoint.Manifest.Encode(), checkpoint.Manifest.Files.Length);
        LengthBytes = _manifest.Length + checkpoint.Manifest.FileBytes;
    }

    public void Write(ReadOnlySpan<byte> content)
    {
        for (long start = LengthBytes; LengthBytes - start < content.Length;)
        {
            ReadOnlySpan<byte> rest = content[(int)(LengthBytes - start)..];
            if (_checkpoint is null)
            {
                TakeManifest(rest);
            }
            else
            {
                TakeFile(_checkpoint, rest);
            }

            SkipPresentFiles();
        }
    }

    public void Flush()
    {
        // Each file is fsynced when it is whole.
    }

    public SnapshotChecksum Complete()
    {
        if (LengthBytes > 0)
        {
            if (!HasAllFiles)
            {
                throw new InvalidDataException("The checkpoint ends too early.");
            }

            store.Publish(Name, _checkpoint!);
            manifestWriter.Write(_manifest);
        }

        return manifestWriter.Complete();
    }

    public void Dispose()
    {
        _part?.Dispose();
        manifestWriter.Dispose();
    }

    private void TakeManifest(ReadOnlySpan<byte> bytes)
    {
        int taken = Math.Min(bytes.Length, _manifest.Length - (int)LengthBytes);
        bytes[..taken].CopyTo(_manifest.AsSpan((int)LengthBytes));
        LengthBytes += taken;
        if (LengthBytes == CheckpointManifest.HeadBytes)
        {
            Array.Resize(ref _manifest, CheckpointManifest.LengthOf(_manifest));
        }
        else if (LengthBytes == _manifest.Length)
        {
            _checkpoint = new Checkpoint(store.CreateIncomingFolder(Name), CheckpointManifest.Decode(_manifest));
            IEnumerable<string> wanted = _checkpoint.Manifest.Files.Select(file => _checkpoint.PathOf(file.Name));
            foreach (string stale in store.Files.FilesIn(_checkpoint.Folder).Except(wanted, StringComparer.Ordinal))
            {
                store.Files.DeleteFile(stale);
            }
        }
    }

    private void TakeFile(Checkpoint checkpoint, ReadOnlySpan<byte> bytes)
    {
        CheckpointFile file = HasAllFiles ? throw new InvalidDataException("The checkpoint goes on after its last file.") : checkpoint.Manifest.Files[_nextFile];
        string path = checkpoint.PathOf(PartFile);
        _part ??= store.Files.CreateFile(path);
        int taken = (int)Math.Min(bytes.Length, file.LengthBytes - _part.Position);
        _part.Write(bytes[..taken]);
        LengthBytes += taken;
        if (_part.Position < file.LengthBytes)
        {
            return;
        }

        if (StoreFiles.Measure(file.Name, _part) != file)
        {
            throw new InvalidDataException($"{file.Name} of the checkpoint arrived damaged.");
        }

        store.Files.SyncFile(_part);
        _part.Dispose();
        store.Files.MoveFile(path, checkpoint.PathOf(file.Name));
        (_part, _nextFile) = (null, _nextFile + 1);
    }

    private void SkipPresentFiles()
    {
        while (_checkpoint is not null && _part is null && !HasAllFiles)
        {
            CheckpointFile file = _checkpoint.Manifest.Files[_nextFile];
            string path = _checkpoint.PathOf(file.Name);
            if (file.LengthBytes == 0)
            {
                TakeFile(_checkpoint, []);
            }
            else if (store.Files.LengthOf(path) == file.LengthBytes && store.Files.Measure(path) == file)
            {
                LengthBytes += file.LengthBytes;
                _nextFile++;
            }
            else
            {
                return;
            }
        }
    }
}
