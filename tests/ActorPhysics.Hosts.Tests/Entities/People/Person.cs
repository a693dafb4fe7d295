using System.Collections.Concurrent;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Where an entity can keep a text, or what it can do to lose sight of one.</summary>
public enum Place
{
    State, LargeState, Email, MapKey, MapValue, List, ManyItems, Event, Timer, ManyTimers, CronTimer, ClearedMap, CancelledTimer, Deletion,
    DueTimer, FailingTimer, Reply, Refusal, HangingCall, NamedCall, CancelledCall, DeadCall, DeadMessage, OwnMessage, Question, Questions,
}

public sealed record Keep(Place Place, string Text) : IRequest<string>;

public sealed record Forget(bool CancelsCalls = false, string? NewName = null);

public sealed record KeepOnlyName;

public sealed record Tell(string Id, string Greeting, Keep Message);

public sealed record Pay(string Card) : IRequest<string>;

[MayBeLostOnErasure]
public sealed record Mail(string Text);

public sealed record Greet(string Text) : IRequest<bool>;

public sealed record Show : IRequest<string>;

public interface IPersonEvent;

public sealed record Said(string Text) : IPersonEvent;

[EventName("$put-back")]
public sealed record WasPutBack(DateTimeOffset? AsOf) : IPersonEvent;

[OrderedIndex(nameof(Email), IsUnique = true)]
public sealed class PersonState
{
    [Indexed] public string Name { get; set; } = "";

    public string? Email { get; set; }

    public string Story { get; set; } = "";
}

public sealed class Person : Entity<PersonState>
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    /// <summary>A greeting whose last six letters are here fails, and so holds up the messages behind it.</summary>
    public static ConcurrentDictionary<string, bool> Stuck { get; } = [];

    private DurableMap<string> Notes => MapOf<string>("notes");

    private DurableList<Said> Lines => ListOf<Said>("lines");

    public string Handle(Keep keep)
    {
        string text = keep.Text;
        var rename = new Keep(Place.State, text);
        Action store = keep.Place switch
        {
            Place.State => () => State.Name = text,
            Place.LargeState => () => State.Story = text + new string('x', 3000),
            Place.Email => () => State.Email = text is "" ? null : text,
            Place.MapKey => () => Notes.Set(text, "\u2028 \"\u00e4\" \U0001F600"),
            Place.MapValue => () => Notes.Set("note", text),
            Place.List => () => Lines.Add(new Said(text)),
            Place.ManyItems => () => Repeat(1500, number => Lines.Add(new Said($"{text} {number}"))),
            Place.Event => () => this.Record(new Said(text)),
            Place.Timer => () => SetTimer("later", Year, rename, period: Year),
            Place.ManyTimers => () => Repeat(1100, number => SetTimer($"{number}", Year, rename)),
            Place.CronTimer => () => SetCronTimer(text, "0 0 29 2 *", "UTC", rename),
            Place.ClearedMap => () => Notes.Clear(),
            Place.CancelledTimer => () => Array.ForEach(["later", "due", "failing"], CancelTimer),
            Place.Deletion => Delete,
            Place.DueTimer => () => SetTimer("due", TimeSpan.Zero, rename),
            Place.FailingTimer => () => SetTimer("failing", TimeSpan.Zero, new Keep(Place.Refusal, text)),
            Place.Refusal => throw new RefusedException(text),
            Place.HangingCall => () => Call("cards", new Pay(text)),
            Place.NamedCall => () => Call("cards", new Pay(text), new CallOptions { Name = text, IsUnordered = true }),
            Place.CancelledCall => () => CancelCall(text),
            Place.DeadCall => () => Call("mail", new Mail(text)),
            Place.DeadMessage => () => Send<Person>("stranger", new Keep(Place.Refusal, text)),
            Place.OwnMessage => () => Send<Person>(Id, rename),
            Place.Question => () => this.Ask<Person>("stranger", new Greet(text), Year),
            Place.Questions => () => this.AskAll<Person, Greet>([("stranger", new Greet(text)), (Id, new Greet(text))], Year),
            _ => () => Assert.Equal(Place.Reply, keep.Place),
        };
        store();
        return keep.Place == Place.Reply ? text : "";
    }

    public void Handle(Forget forget)
    {
        if (forget.NewName is { } name)
        {
            Send<Person>(Id, new Keep(Place.State, name));
        }

        this.Erase(forget.CancelsCalls);
    }

    public void Handle(KeepOnlyName _) => this.EraseAndKeep(new PersonState { Name = State.Name });

    public void Handle(Tell tell)
    {
        Send<Person>(tell.Id, new Greet(tell.Greeting));
        Send<Person>(tell.Id, tell.Message);
    }

    public bool Handle(Greet greet) => Stuck.ContainsKey(greet.Text[^6..]) ? throw new IOException("Not now.") : Exists;

    public void Handle(Answer<Pay, string> answer)
    {
        if (!Exists && answer.Request.Card.StartsWith("refundable", StringComparison.Ordinal))
        {
            Call("cards", new Pay($"{answer.Request.Card} back"));
        }

        State.Name = $"paid by {answer.Request.Card}";
        this.Record(new Said(answer.Request.Card));
    }

    public void Handle(Answer<Greet, bool> answer) => Notes.Set("greeted", answer.Request.Text);

    public void Handle(Answers<Greet, bool> answers) => State.Story = answers[0].Request.Text;

    public async Task<string> HandleAsync(Show _)
    {
        List<string> parts = [$"{Exists} {State.Name} {State.Email} {State.Story} {Lines.Count} {await Notes.CountAsync()}"];
        await foreach ((string key, string value) in Notes.ReadAsync())
        {
            parts.Add($"{key}={value}");
        }

        await foreach (Said line in Lines.ReadAsync())
        {
            parts.Add(line.Text);
        }

        return string.Join('|', parts);
    }

    private static void Repeat(int times, Action<int> each) => Enumerable.Range(0, times).ToList().ForEach(each);
}
