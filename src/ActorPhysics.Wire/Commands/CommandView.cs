using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Commands;

/// <summary>One command as its client encoded it: client.proto's <c>Command</c>. The payload lies in the buffer that was read.</summary>
[Experimental("APINTERNAL")]
public readonly ref struct CommandView
{
    // Part of the encoded kind, so that an older build halts at such a command. It would skip a field, and vote differently.
    private const uint SharingBit = 64;
    private const uint SaltBit = 128;
    private const uint RenewalBit = 256;

    /// <summary>The session's id, or the nonce of an open command.</summary>
    public SessionId Session { get; init; }
    public CommandSequence Sequence { get; init; }

    /// <summary>The client has the outcomes through this sequence and will not ask for them again.</summary>
    public CommandSequence CompletedThrough { get; init; }
    public CommandKind Kind { get; init; }
    public ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>The leader decoded the payloads before it proposed the command, so a replica that cannot decode them must not refuse them. A parcel must be read whole.</summary>
    public bool IsValidated { get; init; }

    /// <summary>Set by the leader on an <c>Execute</c> or <c>Prepare</c>: its adds without a result may share their keys.</summary>
    internal bool SharesKeys { get; init; }

    /// <summary>Set by the leader until the group has its salt for the keys of effects; otherwise 0.</summary>
    internal ulong EffectSalt { get; init; }

    /// <summary>Whether <see cref="EffectSalt"/> replaces the group's salt. Otherwise only a group without one takes it.</summary>
    internal bool RenewsSalt { get; init; }

    /// <summary>The nonce of an open command.</summary>
    internal SessionNonce Nonce => new(Session.Value);

    /// <summary>
    /// Reads one encoded command. Unknown fields are passed over, as in all Protocol Buffers messages; an unknown kind is refused, because
    /// a command that this build does not understand must never count as understood.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out CommandView command, [NotNullWhen(false)] out string? refusal)
    {
        var reader = new ProtoReader(encoded);
        ulong session = 0, sequence = 0, completedThrough = 0, salt = 0;
        uint kind = 0;
        bool isValidated = false;
        ReadOnlySpan<byte> payload = default;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: session = reader.Fixed64(); break;
                case 2: sequence = reader.UInt64(); break;
                case 3: completedThrough = reader.UInt64(); break;
                case 4: payload = reader.Bytes(); break;
                case 5: kind = reader.UInt32(); break;
                case 6: isValidated = reader.Bool(); break;
                case 8: salt = reader.Fixed64(); break;
                default: reader.Skip(); break;
            }
        }

        uint saltBits = salt == 0 ? 0 : kind & (SaltBit | RenewalBit);
        kind ^= saltBits;
        bool sharesKeys = (CommandKind)(kind ^ SharingBit) is CommandKind.Execute or CommandKind.Prepare;
        kind ^= sharesKeys ? SharingBit : 0;
        command = new CommandView
        {
            Session = new SessionId(session),
            Sequence = new CommandSequence(sequence),
            CompletedThrough = new CommandSequence(completedThrough),
            Kind = (CommandKind)kind,
            Payload = payload,
            IsValidated = isValidated,
            SharesKeys = sharesKeys,
            EffectSalt = saltBits == 0 ? 0 : salt,
            RenewsSalt = (saltBits & RenewalBit) != 0,
        };
        refusal = reader.Failed ? "The command is malformed."
            : kind > (uint)CommandKind.TakeRows ? $"Command kind {kind} is unknown."
            : null;
        return refusal is null;
    }

    /// <summary>The length of the encoded command, in bytes.</summary>
    public int EncodedBytes => ProtoSize.Of<Requests.StructEncoders, CommandView>(this);

    public void WriteTo(IBufferWriter<byte> output) => ProtoEncoding.Append<Requests.StructEncoders, CommandView>(output, this);

    /// <summary>The command as fields of client.proto's <c>Command</c>.</summary>
    internal sealed class Encoder : IProtoEncoder<CommandView>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in CommandView message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Fixed64(1, message.Session.Value);
            sink.UInt64(2, message.Sequence.Value);
            sink.UInt64(3, message.CompletedThrough.Value);
            sink.Bytes(4, message.Payload);
            uint saltBit = message.RenewsSalt ? RenewalBit : SaltBit;
            uint flags = (message.SharesKeys ? SharingBit : 0) | (message.EffectSalt != 0 ? saltBit : 0);
            sink.UInt64(5, (uint)message.Kind | flags);
            sink.UInt64(6, message.IsValidated ? 1u : 0u);
            sink.Fixed64(8, message.EffectSalt);
        }
    }
}
