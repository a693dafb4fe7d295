using System.Buffers;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.Locks;

/// <summary>
/// The leader's queue of commands whose keys are locked. It predicts the locks at the end of the log, and appends the next waiter right behind the command
/// that frees its keys. It only delays commands: the log decides every outcome, so a wrong prediction costs a retry. See docs/design/transactions.md.
/// </summary>
internal sealed class LockQueue(ReplicaEngine engine, RequestIntake intake, ReplicaPorts ports)
{
    /// <summary>Well below a client's attempt timeout, after which it would look for another leader.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    /// <summary>How often deadlines are checked while something waits.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    // This wait may be a deadlock, and clients of release 0.1.0 wound only after several answers.
    private static readonly TimeSpan MaxWaitForYounger = TimeSpan.FromMilliseconds(20);

    // A place is kept for longer where commits are slow, or the oldest waiter would lose it with every retry.
    private static readonly TimeSpan MinPlaceKept = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxPlaceKept = TimeSpan.FromMilliseconds(750);

    private const int MaxWaiters = 4096;
    private const int MaxWaitingBytes = 8 * 1024 * 1024;

    private readonly Dictionary<SpaceKey, KeyQueue> _keys = [];
    private readonly HashSet<SpaceKey> _changed = [];
    private readonly SortedSet<LockRequest> _waiters = new(LockRequest.Order);
    private readonly List<LockRequest> _keyless = [];
    private readonly Dictionary<TransactionPartId, LockRequest> _waitingParts = [];
    private readonly Dictionary<TransactionPartId, LockRequest> _holders = [];
    private readonly Dictionary<RequestToken, LockRequest> _unanswered = [];
    private LeaderEpoch _epoch;
    private MonotonicTime _nextExpiry;
    private long _arrivals;
    private int _waitingBytes;

    public bool HasWaiters => _waiters.Count > 0;

    /// <summary>Passes a command to the intake, now or when its turn comes. False: overloaded.</summary>
    public bool TryOffer(RequestToken token, in CommandView offered)
    {
        if (intake.IsFull)
        {
            return false;
        }

        CommandView command = engine.EffectSalt.AddTo(offered with { SharesKeys = engine.Admission.MayShareKeys(offered) });
        LockRequest? request = (command.Kind != CommandKind.User || _keys.Count > 0) && IsLeading() ? RequestOf(command) : null;
        if (request is null)
        {
            intake.Add(token, command);
            NoteEndedParts(command);
        }
        else if (IsContended(request) && _waiters.Count < MaxWaiters && _waitingBytes < MaxWaitingBytes)
        {
            Enqueue(request, token, command);
        }
        else
        {
            intake.Add(token, command);
            Dismiss(request.Part);
            Hold(request, token);
        }

        return true;
    }

    /// <summary>Passes on the waiters whose turn has come or whose time is up. Call before the intake is drained.</summary>
    public void Advance()
    {
        if ((_keys.Count == 0 && !HasWaiters) || !IsLeading())
        {
            return;
        }

        if (_changed.Count > 0)
        {
            GrantChangedKeys();
        }

        if (HasWaiters && ports.Clock.Now >= _nextExpiry)
        {
            Expire(ports.Clock.Now);
        }
    }

    /// <summary>The reply to an applied command. A vote says whether its keys are contended, so that the client releases them without delay.</summary>
    public AppliedCommand OnApplied(RequestToken token, AppliedCommand outcome)
    {
        if (TakeVote(token) is not { } holder || outcome.Result.IsEmpty || !(holder.HasWaited || Array.Exists(holder.Keys, key => _keys[key].Waiters.Count > 0)))
        {
            return outcome;
        }

        var result = new ArrayBufferWriter<byte>();
        result.Write(outcome.Result);

        // Concatenated protobuf messages merge.
        new TransactionAnswer(default, default) { IsContended = true }.WriteTo(result);
        return outcome with { Result = result.WrittenSpan };
    }

    public void OnRefused(RequestToken token) => TakeVote(token);

    /// <summary>Drains the shared keys that a blocked read needs.</summary>
    public void DrainFor(ReadOnlySpan<byte> query)
    {
        if (engine.State.Machine is not IKeySharingMachine machine)
        {
            return;
        }

        if (machine.TryGetQueryKey(query, out ReadOnlySpan<byte> only))
        {
            _keys.GetValueOrDefault(new SpaceKey([.. only]))?.Drain();
            return;
        }

        foreach ((SpaceKey key, KeyQueue queue) in _keys)
        {
            if (queue.IsShared && machine.MayRead(query, key.Bytes))
            {
                queue.Drain();
            }
        }
    }

    /// <summary>Passes every waiter to the intake and forgets all locks.</summary>
    public void Clear()
    {
        while (_waiters.Min is { } waiter)
        {
            Forward(waiter);
            Remove(waiter);
        }

        _keys.Clear();
        _changed.Clear();
        _holders.Clear();
        _unanswered.Clear();
    }

    private bool IsLeading()
    {
        LeaderEpoch epoch = engine.Role == LineRole.Leader && engine.Halt is null ? engine.Epoch : LeaderEpoch.None;
        if (epoch != _epoch)
        {
            _epoch = epoch;
            Clear();
        }

        return epoch != LeaderEpoch.None;
    }

    /// <returns>Null for a command that needs no lock, such as the retry of a part that has voted.</returns>
    private LockRequest? RequestOf(in CommandView command)
    {
        if (command.Kind == CommandKind.User)
        {
            return engine.State.Commands.KeysOf(command.Payload) is { } key ? new LockRequest(command.Kind, default, key, _arrivals++) : null;
        }

        if (!CommandValidation.HasPayloads(command.Kind) || !TransactionCodec.TryDecode(command.Payload, out PartOrder? part)
            || _holders.ContainsKey(part.Id) || engine.State.StateOf(part.Id) != PartState.Unknown)
        {
            return null;
        }

        LockRequest? waiting = _waitingParts.GetValueOrDefault(part.Id);
        if (engine.State.Commands.KeysOf(part, command.SharesKeys) is not PartKeys keys)
        {
            return waiting;
        }

        waiting?.Access = keys;
        return waiting ?? new LockRequest(command.Kind, part.Id, keys, _arrivals++) { HasChecks = !part.Checks.IsEmpty };
    }

    private bool IsContended(LockRequest request) => request.Keys.Length == 0
        ? _holders.Count > 0
        : Array.Exists(request.Keys, key => _keys.TryGetValue(key, out KeyQueue? queue) && !queue.IsOpenTo(request));

    private void Enqueue(LockRequest request, RequestToken token, in CommandView command)
    {
        // An earlier attempt may still wait, and needs an answer too.
        Forward(request);
        request.Command = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command);
        (request.Token, request.Since) = (token, ports.Clock.Now);
        request.Deadline = request.Since + MaxWait;
        _waitingBytes += request.Command.Length;
        _changed.UnionWith(request.Keys);
        if (!_waiters.Add(request))
        {
            return;
        }

        if (request.Kind != CommandKind.User)
        {
            _waitingParts.Add(request.Part, request);
        }

        if (request.Keys.Length == 0)
        {
            _keyless.Add(request);
        }

        foreach (SpaceKey key in request.Keys)
        {
            List<LockRequest> waiters = QueueOf(key).Waiters;
            waiters.Insert(~waiters.BinarySearch(request, LockRequest.Order), request);
        }
    }

    private void NoteEndedParts(in CommandView command)
    {
        if (command.Kind == CommandKind.Conclude)
        {
            var reader = new CommandBatchReader(command.Payload);
            while (reader.TryRead(out CommandView inner))
            {
                if (inner.Kind == CommandKind.Finish)
                {
                    NoteEndedParts(inner);
                }
            }
        }
        else if (command.Kind == CommandKind.Finish && TransactionCodec.TryDecode(command.Payload, out FinishOrder? finish))
        {
            Release(finish.Id);
            Dismiss(finish.Id);
        }
        else if (command.Kind == CommandKind.Probe && TransactionCodec.TryDecode(command.Payload, out NamedPart? probe))
        {
            Dismiss(probe.Id);
        }
    }

    private void GrantChangedKeys()
    {
        List<LockRequest> candidates = [.. _keyless];
        foreach (SpaceKey key in _changed)
        {
            KeyQueue queue = _keys[key];
            candidates.AddRange(queue.Waiters);
            if (queue.Waiters.Count == 0 && queue.Holders.Count == 0)
            {
                _keys.Remove(key);
            }
        }

        _changed.Clear();
        candidates.Sort(LockRequest.Order);
        bool isSealed = false;
        foreach (LockRequest waiter in candidates)
        {
            if (waiter.Command is null || KeepWaiting(waiter))
            {
                continue;
            }

            if (!isSealed && waiter.Kind == CommandKind.Prepare)
            {
                // Reads are served between entries, so they need a boundary at which the key is free.
                intake.SealBatch();
                isSealed = true;
            }

            Remove(waiter);
            if (Forward(waiter))
            {
                Hold(waiter, waiter.Token);
            }
        }
    }

    /// <summary>Whether it is not the waiter's turn yet. Its client is told about a younger holder, which it must wound to rule out a deadlock.</summary>
    private bool KeepWaiting(LockRequest waiter)
    {
        bool isBlocked = waiter.Keys.Length == 0 && _holders.Count > 0;
        LockRequest? holder = null;
        foreach (SpaceKey key in waiter.Keys)
        {
            holder ??= FirstConflict(_keys[key].Holders, waiter, key);
            isBlocked |= holder is not null || _keys[key].IsClosedTo(waiter) || FirstConflict(_keys[key].Waiters, waiter, key) is not null;
            if (waiter.Kind == CommandKind.User)
            {
                _keys[key].Drain();
            }
        }

        if (!isBlocked && waiter.HasChecks && engine.State.Commands.IsWriteLocked(waiter.UnsharedKeys))
        {
            // The dry run of its checks must see what the last holder wrote. Look again after the next batch.
            _changed.UnionWith(waiter.Keys);
            isBlocked = true;
        }

        if (holder is not null && waiter.Kind != CommandKind.User && waiter.Part.Transaction.IsOlderThan(holder.Part.Transaction))
        {
            MonotonicTime now = ports.Clock.Now;
            if (waiter.ReportedHolder != holder.Part.Transaction)
            {
                waiter.ReportedHolder = holder.Part.Transaction;
                ForwardAndKeepPlace(waiter, now);
            }
            else if (now + MaxWaitForYounger < waiter.Deadline)
            {
                waiter.Deadline = now + MaxWaitForYounger;
            }
        }

        waiter.HasWaited |= isBlocked;
        return isBlocked;
    }

    /// <summary>Among the parts that precede the waiter in the list. A plain command cannot wound, so nothing waits for one.</summary>
    private static LockRequest? FirstConflict(List<LockRequest> others, LockRequest waiter, SpaceKey key)
    {
        for (int i = 0; i < others.Count && others[i] != waiter; i++)
        {
            if (others[i].Kind != CommandKind.User && others[i].ConflictsWith(waiter, key))
            {
                return others[i];
            }
        }

        return null;
    }

    private void Expire(MonotonicTime now)
    {
        _nextExpiry = now + Tick;
        foreach (LockRequest waiter in _waiters.Where(waiter => waiter.Deadline <= now).ToArray())
        {
            if (waiter.Command is null || waiter.Kind == CommandKind.User)
            {
                Forward(waiter);
                Remove(waiter);
            }
            else if (now.Since(waiter.Since) >= MaxPlaceKept || Array.Exists(waiter.Keys, key => _keys[key].Holders.Count > 0))
            {
                // Without a holder it would take the key out of turn, so it waits a little longer. An add must not join a key that is being drained.
                ForwardAndKeepPlace(waiter, now, mayShare: Array.Exists(waiter.Keys, key => FirstConflict(_keys[key].Holders, waiter, key) is not null));
            }
        }
    }

    private void ForwardAndKeepPlace(LockRequest waiter, MonotonicTime now, bool mayShare = true)
    {
        (waiter.Since, waiter.Deadline) = (now, now + MaxPlaceKept);
        if (Forward(waiter, mayShare))
        {
            _unanswered.TryAdd(waiter.Token, waiter);
        }
    }

    /// <returns>Whether a command went to the intake.</returns>
    private bool Forward(LockRequest waiter, bool mayShare = true)
    {
        if (waiter.Command is not { } encoded)
        {
            return false;
        }

        waiter.Command = null;
        _waitingBytes -= encoded.Length;
        _ = CommandView.TryRead(encoded, out CommandView command, out _);
        if (waiter.HasChecks && engine.Halt is null && engine.State.Commands.DryRun(command, out _) is { } failure)
        {
            // The retry is validated like any new command.
            ports.Replies.Refused(waiter.Token, Refusal.Overloaded, default, failure);
            return false;
        }

        intake.Add(waiter.Token, command with { SharesKeys = command.SharesKeys && mayShare });
        return true;
    }

    /// <summary>Corrects the prediction by what became of a forwarded part, and returns the part if it holds its keys.</summary>
    private LockRequest? TakeVote(RequestToken token)
    {
        if (_unanswered.Count == 0 || !_unanswered.Remove(token, out LockRequest? request))
        {
            return null;
        }

        PartState state = engine.State.StateOf(request.Part);
        if (state != PartState.Unknown)
        {
            Dismiss(request.Part);
        }
        else if (request.Command is null)
        {
            MonotonicTime now = ports.Clock.Now;
            request.Deadline = now + TimeSpan.FromTicks(Math.Clamp(4 * now.Since(request.Since).Ticks, MinPlaceKept.Ticks, MaxPlaceKept.Ticks));
        }

        if (state != PartState.Prepared)
        {
            Release(request.Part);
        }

        return _holders.GetValueOrDefault(request.Part);
    }

    private void Hold(LockRequest request, RequestToken token)
    {
        if (request.Kind != CommandKind.Prepare || !_unanswered.TryAdd(token, request))
        {
            return;
        }

        _holders.Add(request.Part, request);
        foreach (SpaceKey key in request.Keys)
        {
            QueueOf(key).Hold(request, ports.Clock.Now);
        }
    }

    private void Release(TransactionPartId part)
    {
        if (!_holders.Remove(part, out LockRequest? holder))
        {
            return;
        }

        foreach (SpaceKey key in holder.Keys)
        {
            _keys[key].Holders.Remove(holder);
            _changed.Add(key);
        }
    }

    /// <summary>Ends the wait of a part whose outcome no longer depends on its turn.</summary>
    private void Dismiss(TransactionPartId part)
    {
        if (_waitingParts.TryGetValue(part, out LockRequest? waiter))
        {
            Forward(waiter);
            Remove(waiter);
        }
    }

    private void Remove(LockRequest waiter)
    {
        _waiters.Remove(waiter);
        _keyless.Remove(waiter);
        if (waiter.Kind != CommandKind.User)
        {
            _waitingParts.Remove(waiter.Part);
        }

        foreach (SpaceKey key in waiter.Keys)
        {
            _keys[key].Waiters.Remove(waiter);
            _changed.Add(key);
        }
    }

    private KeyQueue QueueOf(SpaceKey key) => _keys.TryGetValue(key, out KeyQueue? queue) ? queue : _keys[key] = new KeyQueue(key);
}
