using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

internal sealed record SetRoom(int Price, string? Guest = null, string Kind = "single");

internal sealed record CloseRoom(bool Erases = false);

/// <summary>Sets each room, and replies with the hotel's number of bookings.</summary>
internal sealed record Book(string[] Rooms, string? Guest = null, bool RefusesAfterwards = false) : IRequest<int>;

/// <summary>Moves a coin to a purse or another hotel, and replies with the coins left.</summary>
internal sealed record Give(string To, bool IsHotel = false) : IRequest<int>;

/// <summary>Adds a coin to a purse, and then waits for a room, so that another handler can pass.</summary>
internal sealed record Tip(string Purse);

internal sealed record Receive;

internal sealed record CountRooms : IRequest<long>;

/// <summary>Changes the own price, or closes the room. Replies with what it and its hotel then read.</summary>
internal sealed record Reprice(int? Price) : IRequest<string>;

/// <summary>Sets a note or a timer and leaves the state alone. Replies with the number of the hotel's rooms.</summary>
internal sealed record Reserve(bool ByTimer) : IRequest<int>;

internal sealed record Misuse(string How);

[OrderedIndex(nameof(Price))]
[OrderedIndex(nameof(Guest), IsUnique = true)]
internal sealed class RoomState
{
    public int Price { get; set; }

    public string? Guest { get; set; }

    [Indexed]
    public string Kind { get; set; } = "";
}

internal sealed class HotelState
{
    public int Bookings { get; set; }

    public int Coins { get; set; }
}

internal sealed class Room : Entity<RoomState>
{
    public const string Name = "room@hotel";

    public DurableMap<string> Notes => MapOf<string>("notes");

    public void Handle(SetRoom set) => State = new RoomState { Price = set.Price, Guest = set.Guest, Kind = set.Kind };

    public void Handle(Receive _) => State.Price++;

    public async Task<string> HandleAsync(Reprice reprice)
    {
        string hotel = Id.Split(':')[0];
        long before = await CountAsync();
        if (reprice.Price is { } price)
        {
            State.Price = price;
        }
        else
        {
            Delete();
        }

        RoomState? own = await this.States<RoomState>().GetAsync(Id);
        return $"{before} {await CountAsync()} {await this.Get<Hotel>(hotel).AskAsync(new CountRooms())} {own?.Price}";

        Task<long> CountAsync() =>
            this.States<RoomState>().InPartition(hotel).Where(room => room.Price > 0).CountAsync();
    }

    public async Task<int> HandleAsync(Reserve reserve)
    {
        if (reserve.ByTimer)
        {
            SetTimer("check", TimeSpan.FromDays(1), new Receive());
        }
        else
        {
            Notes.Set("guest", "anna");
        }

        return (await this.States<RoomState>().InPartition(Id.Split(':')[0]).ListAsync()).Items.Count;
    }

    public void Handle(CloseRoom close)
    {
        if (close.Erases)
        {
            this.Erase();
        }
        else
        {
            Delete();
        }
    }
}

internal sealed class Hotel : Entity<HotelState>
{
    public const string Name = "hotel";

    public static void Play(Action<TripWorld> plot) => TripWorld.Play(
        machines => machines.AddEntity<Purse>(Purse.Name).AddEntity<Hotel>(Name).AddEntity<Room>(Room.Name),
        world =>
        {
            world.FindLeaders();
            plot(world);
        });

    public async Task<int> HandleAsync(Book book)
    {
        State.Bookings++;
        await Task.WhenAll(book.Rooms.Select(room => this.Get<Room>($"{Id}:{room}")
            .AskAsync(book.Guest is null ? new Receive() : new SetRoom(1, book.Guest))));
        return book.RefusesAfterwards ? throw new RefusedException("No.") : State.Bookings;
    }

    public async Task<int> HandleAsync(Give give)
    {
        await (give.IsHotel
            ? this.Get<Hotel>(give.To).AskAsync(new Receive())
            : this.Get<Purse>(give.To).AskAsync(new AddCoins(1)));
        return --State.Coins;
    }

    public async Task HandleAsync(Tip tip)
    {
        await this.Get<Purse>(tip.Purse).AskAsync(new AddCoins(1));
        await this.Get<Room>($"{Id}:1").AskAsync(new Receive());
    }

    public void Handle(Receive _) => State.Coins++;

    public Task<long> HandleAsync(CountRooms _) =>
        this.States<RoomState>().InPartition(Id).Where(room => room.Price > 0).CountAsync();

    public async Task HandleAsync(Misuse misuse)
    {
        await this.Get<Room>($"{Id}:1").AskAsync(new Receive());
        switch (misuse.How)
        {
            case "self":
                await this.Get<Hotel>(Id).AskAsync(new Receive());
                break;
            case "forget":
                _ = this.Get<Room>($"{Id}:2").AskAsync(new Receive());
                break;
            case "query all":
                await this.States<RoomState>().ListAsync();
                break;
        }
    }
}
