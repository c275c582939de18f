module distance

go 1.25.0
