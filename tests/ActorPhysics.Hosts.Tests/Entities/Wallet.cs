using System.Collections.Concurrent;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed record Add(long Cents) : IRequest<long>;
public sealed record Draw : IRequest<Guid>;
public sealed record Note(string Text);
public sealed record Own(string? Owner, string[] Tags);
public sealed record Plan(DayOfWeek[] OpenOn, DayOfWeek? Payday = DayOfWeek.Friday);
public sealed record Pass(string To, string[] Texts);
public sealed record Remind(string Name, int AfterMs, int? PeriodMs = null);

// A timer of 100 ms misses periods on a busy machine, and their record would stay in the shared cluster.
[MaySkipPeriods]
public sealed record Ring(string Name, DateTimeOffset NotBefore);
public sealed record Forget(string Name);
public sealed record Expire(int AfterMs);
public sealed record Close;
public sealed record Pay(string Card, string Destination = "card");
public sealed record Charge(string Card) : IRequest<Receipt>;
public sealed record Receipt(string Code);
public sealed record Fill(int StateBytes, int ReplyBytes) : IRequest<string>;

public sealed record Scramble(int StateBytes, int Seed);
public sealed record Tangle;
public sealed record Repeat(string Text, int Times) : IRequest<string>;

/// <summary>Runs the hook of that name inside a handler, after a change of the state.</summary>
public sealed record Run(string Hook);

public sealed class WalletState
{
    public long Cents { get; set; }
    public List<string> Notes { get; set; } = [];
    public WalletState? Parent { get; set; }

    [Indexed]
    public string? Owner { get; set; }

    [Indexed]
    public HashSet<string> Tags { get; set; } = [];

    [Indexed]
    public DayOfWeek? Payday { get; set; }

    [Indexed]
    public DayOfWeek[] OpenOn { get; set; } = [];
}

public sealed class Wallet : Entity<WalletState>
{
    public static ConcurrentDictionary<string, Action> Hooks { get; } = [];

    public static Run Hook(Action action)
    {
        var run = new Run(Guid.NewGuid().ToString());
        Hooks[run.Hook] = action;
        return run;
    }

    public long Handle(Add add) => (State.Cents += add.Cents) < 0 ? throw new RefusedException("not enough money") : State.Cents;

    public async Task<Guid> HandleAsync(Draw _)
    {
        await Task.Yield();
        State.Notes.Add(Guid.NewGuid().ToString());
        return Guid.Parse(State.Notes[^1]);
    }

    public void Handle(Note note) => Handle(new Run(note.Text));

    public void Handle(Run run)
    {
        State.Notes.Add(run.Hook);
        Hooks.GetValueOrDefault(run.Hook)?.Invoke();
    }

    public void Handle(Own own) => (State.Owner, State.Tags) = (own.Owner, [.. own.Tags]);
    public void Handle(Plan plan) => (State.OpenOn, State.Payday) = plan;
    public void Handle(Pass pass) => Array.ForEach(pass.Texts, text => Send<Wallet>(pass.To, new Note(text)));
    public void Handle(Forget forget) => CancelTimer(forget.Name);
    public void Handle(Expire expire) => ExpireAfter(TimeSpan.FromMilliseconds(expire.AfterMs));
    public void Handle(Close _) => Delete();
    public void Handle(Pay pay) => Call(pay.Destination, new Charge(pay.Card));
    public string Handle(Repeat repeat) => new System.Text.StringBuilder().Insert(0, repeat.Text, repeat.Times).ToString();
    public void Handle(Tangle _) => State.Parent = State;
    public void Handle(Answer<Charge, Receipt> answer) => State.Notes.Add($"{answer.Request.Card}|{answer.Reply?.Code}|{answer.Failure}|{answer.IsInDoubt}");

    public void Handle(Remind remind) => SetTimer(
        remind.Name, TimeSpan.FromMilliseconds(remind.AfterMs), new Ring(remind.Name, Now.AddMilliseconds(remind.AfterMs)), remind.PeriodMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null);

    public void Handle(Ring ring)
    {
        Handle(new Run(Now < ring.NotBefore ? "early" : ring.Name));
        if (State.Notes.Count(note => note == ring.Name) == 3)
        {
            CancelTimer(ring.Name);
        }
    }

    public void Handle(Scramble scramble) => State.Notes = [new Random(scramble.Seed).GetHexString(scramble.StateBytes)];

    public string Handle(Fill fill)
    {
        State.Notes = [Guid.NewGuid().ToString().PadRight(fill.StateBytes, 's')];
        return new string('r', fill.ReplyBytes);
    }
}
