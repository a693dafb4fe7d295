namespace ActorPhysics.Wire.Commands;

/// <summary>What a command asks of the replicated state; the numbers are part of the wire format.</summary>
public enum CommandKind : uint
{
    /// <summary>The payload is for the user's state machine.</summary>
    User = 0,

    /// <summary>
    /// Opens a session. <see cref="CommandView.Session"/> holds the client's nonce instead of a session's id; the result is a
    /// <see cref="SessionOpened"/>.
    /// </summary>
    OpenSession = 1,

    /// <summary>Ends the session and forgets its results.</summary>
    CloseSession = 2,

    /// <summary>Counts as use of the session and hands over the client's completed-through mark; no other effect.</summary>
    KeepAlive = 3,

    /// <summary>The giver of a handoff stops owning a range and packs it: message HandOut of handoff.proto. The result is a HandoffAnswer.</summary>
    HandOut = 4,

    /// <summary>The taker of a handoff receives a piece of the parcel, and with the last piece owns the range: message TakeIn. The result is a HandoffAnswer.</summary>
    TakeIn = 5,

    /// <summary>The giver drops the parcel: message Release. The result is a HandoffAnswer.</summary>
    Release = 6,

    /// <summary>A transaction whose keys all belong to this group: checked and applied as one. Message TransactionPart of transactions.proto; so are the results of all that follow TransactionAnswers.</summary>
    Execute = 7,

    /// <summary>A part of a transaction votes and, if it can, holds its keys for the decision: message TransactionPart.</summary>
    Prepare = 8,

    /// <summary>A part hears the decision; the home decides by the first that it hears: message FinishPart.</summary>
    Finish = 9,

    /// <summary>A part that is not prepared by now never will be: message NamedPart.</summary>
    Probe = 10,

    /// <summary>All parts have heard of a commit, and its home may forget it: message NamedPart.</summary>
    Settle = 11,

    /// <summary>Tells how external effects ended, or what becomes of those that were given up: message OutboxOrder of outbox.proto. The result is an OutboxAnswer.</summary>
    Outbox = 12,

    /// <summary>Nothing: its entry moves the group's log time on, so that a moment which somebody wants to read is past.</summary>
    NoteTime = 13,

    /// <summary>The group's space is deleted: no part of a transaction is prepared here any more. The result is a TransactionAnswer whose obstacle is a transaction that is not over.</summary>
    Close = 14,

    /// <summary>Some commands of the kinds <see cref="Finish"/> and <see cref="Settle"/>, one after the other: message CommandBatch. The result is TransactionAnswers.</summary>
    Conclude = 15,

    /// <summary>A step in the quarantine of an earlier command: message QuarantineOrder of quarantine.proto. The leader writes it, alone in its entry.</summary>
    Quarantine = 16,

    /// <summary>Raises the machine version to the payload, a little-endian i32. The leader writes it once every member supports that version.</summary>
    RaiseVersion = 17,

    /// <summary>
    /// The owner of the key in the payload records write times for a while, for snapshot isolation. The result is a TransactionAnswer whose time says since when.
    /// Any group accepts an empty payload.
    /// </summary>
    TrackWrites = 18,

    /// <summary>Sets the log's time back, after a wrong clock has moved it ahead. Only the leader writes it.</summary>
    RewindTime = 19,

    /// <summary>Pauses or resumes queues, or requeues or drops dead letters by a filter: message OutboxControl of outbox.proto.</summary>
    ControlOutbox = 20,

    /// <summary>What became of attempts at the work that a shard of entities owes: message Settlements of owed.proto. Only nodes send it.</summary>
    SettleOwed = 21,

    /// <summary>The giver of a handoff begins to note which rows of the range change: message OfferRows of copy.proto.</summary>
    OfferRows = 22,

    /// <summary>The taker of a handoff receives rows ahead of the parcel: message TakeRows of copy.proto.</summary>
    TakeRows = 23,
}
