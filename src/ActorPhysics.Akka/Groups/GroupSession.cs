using System.Security.Cryptography;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>The session under which a group's actor sends commands. When the group has forgotten it, the next command opens another.</summary>
internal sealed class GroupSession
{
    private SessionId _id;
    private SessionId _nonce;
    private CommandNumbers? _numbers;

    /// <summary>The command that opens the session; null while none is under way.</summary>
    public PendingOperation? Opening { get; private set; }

    public bool MustOpen => _numbers is null && Opening is null;

    public bool HasRoom => _numbers is { HasRoom: true };

    /// <summary>Begins to open a session. The nonce is the same however often the command is sent, so a repetition finds the session that the first one opened.</summary>
    /// <param name="waiter">The opening is tried for as long as this command waits.</param>
    public PendingOperation Open(IActorRef self, PendingOperation waiter)
    {
        _nonce = new SessionId(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1);
        return Opening = new PendingOperation(new StrongWrite(default, waiter.Operation.Patience), self, waiter.Deadline);
    }

    public void Opened(SessionOpened opened)
    {
        Opening = null;
        _id = opened.Session;
        _numbers = new CommandNumbers((int)Math.Clamp(opened.WindowCommands, 1, 1 << 20));
    }

    /// <summary>Opening was given up.</summary>
    public void GiveUp() => Opening = null;

    /// <summary>The group has forgotten a session; nothing happens when it was another one.</summary>
    public void Expire(SessionId session)
    {
        if (session == _id)
        {
            _numbers = null;
        }
    }

    /// <summary>Numbers a command; <see cref="HasRoom"/> must hold.</summary>
    public void Number(PendingOperation pending) => (pending.Session, pending.Sequence) = (_id, _numbers!.Next());

    /// <summary>The command is over for its client.</summary>
    public void Finish(PendingOperation pending)
    {
        if (pending.Sequence != default && pending.Session == _id)
        {
            _numbers?.Finish(pending.Sequence);
        }
    }

    public byte[] Encode(PendingOperation pending, StrongWrite write) => ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(
        ReferenceEquals(pending, Opening)
            ? new CommandView { Session = _nonce, Kind = CommandKind.OpenSession }
            : new CommandView
            {
                Session = pending.Session,
                Sequence = pending.Sequence,
                CompletedThrough = pending.Session == _id && _numbers is { } numbers ? numbers.CompletedThrough : default,
                Kind = CommandKind.User,
                Payload = write.Payload.Span,
            });
}
