using System.Text;
using ActorPhysics.Core.Bft;

namespace ActorPhysics.Wire.Backup;

/// <summary>What the client and the members of a Byzantine group agree on for a backup. See docs/design/backup.md.</summary>
internal static class BackupAttestation
{
    /// <summary>The query of the read that fixes the backup's place in the log.</summary>
    public static byte[] MarkerOf(ulong cut) => Encoding.ASCII.GetBytes(FormattableString.Invariant($"\0actorphysics backup {cut:x16}"));

    /// <summary>Its view is the cut, and its index the state's length.</summary>
    public static Statement StatementOf(ulong cut, ReadOnlySpan<byte> state) => new(StatementKind.Backup, cut, (ulong)state.Length, Digest.Of(state));
}
