using System.IO.Hashing;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>
/// Keeps a guard's running work and its evidence in two files. They are only hints, so neither is synced, and no damage to them is an error.
/// Used by one thread at a time, which may block.
/// </summary>
/// <param name="stem">Their path without the extension.</param>
internal sealed class CrashFiles(CrashGuard guard, string stem)
{
    private const int MaxBytes = 4 * 1024 * 1024;
    private const int ChecksumBytes = 8;

    private TraceFile? _running;
    private CrashRecord? _saved;

    private string RunningPath => stem + ".running";

    private string EvidencePath => stem + ".crashes";

    /// <summary>Gives the guard what earlier processes have left, and returns the incidents of the last one.</summary>
    public Incident[] Recover()
    {
        Incident[] last = SlotFormat.Read(TraceFile.Read(RunningPath, MaxBytes), CrashGuard.NowMs);
        guard.Learn([.. Decode(TraceFile.Read(EvidencePath, MaxBytes)), .. last]);
        Save();
        return last;
    }

    /// <summary>Gives the guard its slots, or returns why it cannot have any.</summary>
    public string? TryOpen() => StoreFiles.Attempt(() =>
    {
        OwnerOnly.CreateFolder(Path.GetDirectoryName(stem)!);
        _running = new TraceFile(RunningPath, SlotFormat.FileBytes);
        _running.TryWrite(0, SlotFormat.HeaderOf(CrashGuard.NewEnd(), guard.Evidence.Build));
        guard.Slots = new ThreadSlots(_running);
    });

    /// <summary>Writes the evidence if it has changed. If the disk refuses, the other nodes still have it.</summary>
    public void Save()
    {
        if (guard.Evidence != _saved)
        {
            Write(guard.Evidence);
        }
    }

    /// <summary>Work that outlasts an orderly stop is not suspect, unless the node may be stopping for the memory that it has taken.</summary>
    public void Close()
    {
        Save();
        if (guard.Slots?.All.Any(slot => slot.Run is { Conduct.FillsHeap: true }) != true)
        {
            _running?.TryWrite(0, new byte[SlotFormat.HeaderBytes]);
        }

        guard.Slots = null;
        _running?.Dispose();
    }

    private static IEnumerable<Incident> Decode(ReadOnlySpan<byte> file)
    {
        bool isIntact = file.Length > ChecksumBytes && file.StartsWith(XxHash3.Hash(file[ChecksumBytes..]));
        return isIntact && GeneratedMessages.TryParse(CrashEvidence.Parser, file[ChecksumBytes..], out CrashEvidence? stored)
            ? Incident.AllIn(stored)
            : [];
    }

    private void Write(CrashRecord evidence)
    {
        byte[] content = evidence.Encode();
        if (content is [])
        {
            StoreFiles.Attempt(() => File.Delete(EvidencePath));
        }
        else
        {
            StoreFiles.Attempt(() => TraceFile.Replace(EvidencePath, [.. XxHash3.Hash(content), .. content]));
        }

        _saved = evidence;
    }
}
